/* sched/fault/run_end.c: see run_end.h. */
#include "sched/fault/run_end.h"

#include <assert.h>

#include "proto/value/states.h"
#include "sched/state/launch_retry.h"
#include "sched/state/plan.h"

static_assert((int)SCH_CAUSE_WITH_RETRY == SCH_END_LAUNCH_RETRY, "see run_ends.def");
static_assert((int)SCH_CAUSE_WITH_WAIT == SCH_END_LAUNCH_TRIAL, "see run_ends.def");
static_assert((int)SCH_CAUSE_NOT_RECEIVED == SCH_END_NOT_RECEIVED, "see run_ends.def");

enum requeue_rule { NEVER, ALWAYS, IF_ALLOWED, UNLESS_FORBIDDEN, WITH_PARTITION, WITH_RETRIES, IF_UNSTARTED };

static const struct row {
	uint32_t state, requeued_state;
	enum requeue_rule rule;
	enum sch_end_delay delay;
	enum sch_end_hold hold;
	enum mu_blame blame;
} rows[] = {
#define SCH_RUN_END(name, number, state, rule, requeued_state, delay, hold, blame, description) \
	[number] = {JOB_##state,       JOB_##requeued_state, rule,                              \
		    SCH_DELAY_##delay, SCH_HOLD_##hold,	     MU_BLAME_##blame},
#include "sched/fault/run_ends.def"
#undef SCH_RUN_END
};

bool sch__end_cause_known(uint32_t cause)
{
	return cause < sizeof rows / sizeof *rows && mu_job_state_ended(rows[cause].state);
}

static bool requeues(enum requeue_rule rule, const struct sch_end_facts *facts)
{
	switch (rule) {
	case NEVER:
		break;
	case ALWAYS:
		return true;
	case IF_ALLOWED:
		return facts->allowed;
	case UNLESS_FORBIDDEN: /* The job's own option overrides JobRequeue=0. */
		return !facts->forbidden;
	case WITH_PARTITION:
		return facts->allowed && facts->has_partition;
	case WITH_RETRIES:
		return facts->allowed && facts->has_retries;
	case IF_UNSTARTED: /* --no-requeue allows another try only if the script cannot have started. */
		return facts->unstarted ? facts->batch : facts->allowed;
	}
	return false;
}

struct sch_run_end sch__run_end(enum sch_end_cause cause, const struct sch_end_facts *facts)
{
	assert(sch__end_cause_known(cause));
	const struct row *row = &rows[cause];
	bool requeue = !facts->runs_once && requeues(row->rule, facts);
	bool hold_waived = row->hold == SCH_HOLD_PROLOG && !facts->prolog_holds;
	bool blames_node = row->blame == MU_BLAME_NODE; /* Only then may the job pass the queue. */

	return (struct sch_run_end){
	    .cause = cause,
	    .state = requeue ? row->requeued_state : row->state,
	    .requeue = requeue,
	    .blame = row->blame,
	    .delay = row->delay,
	    .hold = hold_waived ? SCH_HOLD_NONE : row->hold,
	    .goes_first = blames_node && row->delay == SCH_DELAY_BACKOFF,
	    .expedited = blames_node && row->requeued_state == JOB_NODE_FAIL && facts->resumes,
	};
}
