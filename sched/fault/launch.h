/* sched/fault/launch.h: charges a failed launch to the job, the node or neither (proto/value/failures.def).
 *
 * A missing directory looks the same whether the user mistyped it or the node lost a mount, and so does a plugin that
 * crashes. Such a failure is charged to the node if a similar job of the same user has launched elsewhere. Where the
 * site's own code failed and there is nothing to compare with, the job is tried once on another node. None of this is
 * proof, so the node becomes suspect (sched/state/suspects.h), and repeated failures drain it only temporarily. */
#ifndef SCHED_FAULT_LAUNCH_H
#define SCHED_FAULT_LAUNCH_H

#include "sched/record/state.h"

/* Drains or rests N as needed, and sets the reason and the requeue cause of J. Returns the state in which the run
 * ends. J may be tried again if it has a requeue cause. */
uint32_t sch__launch_failed(struct sch_ev *ev, struct sch_job *j, struct sch_node *n,
			    const Mu__AttemptEnded *report);

/* REPORT, or a copy with the cause END_LAUNCH_FAILED if the script's process failed before its exec and N may be to
 * blame. Otherwise such a job keeps the exit code of that process. */
const Mu__AttemptEnded *sch__launch_report(struct sch_ev *ev, const struct sch_job *j,
					   const struct sch_node *n, const Mu__AttemptEnded *report);

/* The run of J has ended as NODE_FAIL, because srun could not reach N. */
void sch__launch_unreachable(struct sch_ev *ev, const struct sch_job *j, struct sch_node *n);

/* The batch script of J has started on N, which ends a series of failures that began before. */
void sch__launch_succeeded(struct sch_ev *ev, const struct sch_job *j, struct sch_node *n);

#endif
