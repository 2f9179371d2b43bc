/* sched/fault/released_policy.h: how runs ended at feature versions 2 to 4, where that differs from run_ends.def.
 * Released logs replay through this code, so it never changes. */
#ifndef SCHED_FAULT_RELEASED_POLICY_H
#define SCHED_FAULT_RELEASED_POLICY_H

#include "sched/fault/requeue_plan.h"
#include "sched/fault/run_end.h"
#include "sched/record/state.h"

/* Versions 2 and 3: as sch__requeue_plan. */
struct sch_requeue_plan sch__v3_requeue_plan(struct sch_ev *ev, struct sch_job *j);

/* Version 4 stores only some causes, in JobRow.requeue_cause. At other versions this does nothing. */
void sch__v4_note_cause(const struct sch_state *st, struct sch_job *j, enum sch_end_cause cause);

/* Version 4: infers the delay and the hold of a requeue from the row of J, which has run, and clears requeue_cause. */
struct sch_run_end sch__v4_take_end(const struct sch_state *st, struct sch_job *j);

/* Version 4: whether RequeueExit or RequeueExitHold requeues J. */
bool sch__v4_requeued_by_code(const struct sch_job *j);

/* Up to version 4, a job stays ended if a restore has discarded its requeue or preemption. */
struct sch_run_end sch__v4_discarded_end(enum sch_end_cause cause);

#endif
