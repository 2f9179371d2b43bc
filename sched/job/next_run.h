/* sched/job/next_run.h: the request of a job that is completing and will be requeued.
 *
 * To its users such a job is pending, so they can update it. But its row is still the record of the run that has
 * ended, whose account, QOS and size must not change. So the changed request waits in sch_run.next: a job record that
 * is in no index, and has only what an update can change. It replaces the job's request when the job is pending again.
 *
 * Its eligible_usec is the begin time that an update has set, or 0. It has dependency letters only for a new list. */
#ifndef SCHED_JOB_NEXT_RUN_H
#define SCHED_JOB_NEXT_RUN_H

#include "sched/record/state.h"

/* Whether an update of J applies to its next run. */
bool sch__awaits_next_run(const struct sch_state *st, const struct sch_job *j);
/* J as it will be when it is pending. The result borrows everything, and must not be changed or entered anywhere. */
struct sch_job sch__next_run_view(const struct sch_job *j);

/* Every change of the returned record stands between these two calls. The first creates it if there is none. */
struct sch_job *sch__next_run_open(struct sch_state *st, struct sch_job *j);
void sch__next_run_close(struct sch_state *st, struct sch_job *j);

/* Gives TO all that an update can change, but not what sch_job_rare derives from the spec. Changes no index. */
void sch__job_copy_request(struct sch_state *st, struct sch_job *to, const struct sch_job *from);

#endif
