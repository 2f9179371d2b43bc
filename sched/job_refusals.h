/* sched/job_refusals.h: which of the jobs that one request names will refuse it.
 *
 * A request succeeds if one of its jobs accepts it, and the log keeps only that result. The controller adds the refusals of
 * the other jobs to its reply. */
#ifndef SCHED_JOB_REFUSALS_H
#define SCHED_JOB_REFUSALS_H

#include "sched/sched.h"

/* Whether EVENT is a signal, hold, requeue or suspension. */
bool sch_event_lists_jobs(const Mu__Event *event);

/* For an admitted signal, hold, requeue or suspension of several jobs: a verdict, in ARENA, for each name that the state
 * refuses now. An array is judged only by its owner, because its tasks may differ in all else. Returns their number, which
 * is 0 for any other event, and for a request that has been applied already. Changes nothing, and costs one lookup for
 * each name.
 *
 * For an update of an array, a verdict names a record that refuses it by that record's own ID, and each costs a check. */
size_t sch_job_refusals(const struct sch_state *st, const Mu__Event *event, struct mu_arena *arena,
			Mu__JobVerdict ***ret_verdicts);

#endif
