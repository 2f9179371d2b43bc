/* sched/state/launch_retry.h: a job that waits for a further try of its launch. It takes only nodes that it has not
 * tried, preempts nobody, and fails if it does not start in time. sched/fault/verdict.h grants the try. */
#ifndef SCHED_STATE_LAUNCH_RETRY_H
#define SCHED_STATE_LAUNCH_RETRY_H

#include "sched/state/array.h"

enum { SCH_LAUNCH_RETRY_SEC = 60 }; /* from when it is eligible */

/* The stored causes of a run with such a try and with an ordinary wait. sched/fault/run_end.c checks the numbers. */
enum { SCH_CAUSE_WITH_RETRY = 29, SCH_CAUSE_WITH_WAIT = 24 };

static inline bool sch__awaits_launch_retry(const struct sch_job *j)
{
	return j->state == JOB_PENDING && j->eligible_usec && j->run &&
	       j->run->end_cause == SCH_CAUSE_WITH_RETRY;
}

/* How many places under its array's throttle are closed to J. A further try keeps the place of the failed one. */
static inline uint32_t sch__throttle_taken(const struct sch_job *j)
{
	return j->array->active + (sch__awaits_launch_retry(j) ? 0 : j->array->retries);
}

static inline bool sch__launch_retry_excludes(const struct sch_job *j, const struct sch_node *n)
{
	const Mu__NodeTrials *trials = sch__awaits_launch_retry(j) ? j->run->recovery.trials : NULL;

	for (size_t i = 0; trials && i < trials->n_trial; i++)
		if (sch__same(trials->trial[i]->node, n->row->name))
			return true;
	return false;
}

#endif
