/* sched/fault/released/v5_launch.h: how feature versions 4 and 5 charge a failed launch to the job, the node or neither.
 * Released logs replay through this code, so it never changes.
 *
 * A missing directory looks the same whether the user mistyped it or the node lost a mount, and so does a plugin that
 * crashes. Such a failure counts against the node only if the same works elsewhere (evidence.h), and the third such
 * failure drains the node temporarily. Without evidence the node is at most suspect (sched/state/suspects.h). */
#ifndef SCHED_FAULT_RELEASED_V5_LAUNCH_H
#define SCHED_FAULT_RELEASED_V5_LAUNCH_H

#include "sched/fault/run_end.h"
#include "sched/record/state.h"

/* Drains or suspects N as needed, and sets the reason of J. Returns the cause with which the run ends. */
enum sch_end_cause sch__v5_launch_failed(struct sch_ev *ev, struct sch_job *j, struct sch_node *n,
					 const Mu__AttemptEnded *report);

/* REPORT, or a copy with the cause END_LAUNCH_FAILED if the script's process failed before its exec and N may be to
 * blame. Otherwise such a job keeps the exit code of that process. */
const Mu__AttemptEnded *sch__v5_launch_report(struct sch_ev *ev, const struct sch_job *j,
					      const struct sch_node *n, const Mu__AttemptEnded *report);

/* The batch script of J has started on N, which ends a series of failures that began before. */
void sch__v5_launch_succeeded(struct sch_ev *ev, const struct sch_job *j, struct sch_node *n);

/* An srun of J says that it could not start tasks on the node NAME alone. If J has failed, it loses that node. */
void sch__v5_step_blamed_node(struct sch_ev *ev, struct sch_job *j, const char *name);

/* The node of A reports that the tasks of its last step could not start. If J has failed and the same step works
 * elsewhere, J loses that node. */
void sch__v5_step_start_failed(struct sch_ev *ev, struct sch_job *j, const struct sch_alloc *a,
			       const Mu__AttemptEnded *report);

#endif
