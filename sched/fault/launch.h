/* sched/fault/launch.h: charges a failed launch to the job, the node or neither (proto/value/failures.def).
 *
 * A missing directory looks the same whether the user mistyped it or the node lost a mount. It is charged to the
 * node if a job of the same user has launched with that directory elsewhere. That is no proof,
 * so the node only rests. */
#ifndef SCHED_FAULT_LAUNCH_H
#define SCHED_FAULT_LAUNCH_H

#include "sched/record/state.h"

/* Drains or rests N as needed, and sets the reason and the requeue cause of J. Returns the state in which the run
 * ends. J may be tried again if it has a requeue cause. */
uint32_t sch__launch_failed(struct sch_ev *ev, struct sch_job *j, struct sch_node *n,
			    const Mu__AttemptEnded *report);

/* The batch script of J has started on N, which ends a series of failures that began before. */
void sch__launch_succeeded(struct sch_ev *ev, const struct sch_job *j, struct sch_node *n);

#endif
