/* sched/job/evolve_update.h: interface of evolve_update.c. */
#ifndef SCHED_APPLY_EVOLVE_UPDATE_H
#define SCHED_APPLY_EVOLVE_UPDATE_H

#include "proto/schema/wire.pb-c.h"
#include "sched/record/state.h"

/* Another spec that asks for the same of nodes. */
void sch__job_swap_spec(struct sch_state *st, struct sch_job *j, const Mu__JobSpec *merged);
/* A slice of WORK_JOB_REQUEST for a JobUpdate; true after the last. */
bool sch__job_update_slice(struct sch_ev *ev, Mu__WorkRow *row);
/* For an update of an array that is not applied yet: see sch__request_refusals. */
size_t sch__job_update_refusals(struct sch_ev *ev, Mu__JobVerdict ***ret);
/* J has just left COMPLETING, with a run that had LAST_LIMIT_SEC. If it is pending, it takes the request of next_run.h. */
void sch__job_settle_next_run(struct sch_ev *ev, struct sch_job *j, int64_t last_limit_sec);

#endif
