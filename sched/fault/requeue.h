/* sched/fault/requeue.h: when a requeued job may start again, and when it is held instead. */
#ifndef SCHED_FAULT_REQUEUE_H
#define SCHED_FAULT_REQUEUE_H

#include "sched/fault/requeue_plan.h"
#include "sched/record/state.h"

/* Refuses a submission whose --retries, --time-left or --borrow cannot act. */
int sch__requeue_options_check(const struct sch_state *st, const Mu__JobSpec *spec, struct mu_err *err);

/* Whether J is requeued by RequeueExit or RequeueExitHold, without a hardware fault. */
bool sch__requeued_by_code(const struct sch_state *st, const struct sch_job *j);

/* Call once for each requeue, while J still has the times and state of its run. Updates the job's counters. */
struct sch_requeue_plan sch__requeue_plan(struct sch_ev *ev, struct sch_job *j);

/* Sets the priority, eligible time and reason of J, which is pending and not in the queues. */
void sch__requeue_apply(struct sch_ev *ev, struct sch_job *j, const struct sch_requeue_plan *plan);

/* For the output of J, which has a run: the account that has reclaimed that run; "" if PrivateData hides it; else NULL. */
const char *sch__reclaimed_for(const struct sch_state *st, const struct sch_job *j);

#endif
