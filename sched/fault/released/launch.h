/* sched/fault/released/launch.h: what becomes of a job whose launch fails or whose step cannot start, by node_rules.def.
 * Below feature version 6 each function passes its call on to v5_launch.h. */
#ifndef SCHED_FAULT_RELEASED_LAUNCH_H
#define SCHED_FAULT_RELEASED_LAUNCH_H

#include "sched/fault/run_end.h"
#include "sched/record/state.h"

/* Weighs the failure against N, and sets the reason of J. Returns the cause with which the run ends. */
enum sch_end_cause sch__launch_failed(struct sch_ev *ev, struct sch_job *j, struct sch_node *n,
				      const Mu__AttemptEnded *report);

/* The same for a further node of a run that has already ended. */
void sch__launch_failed_too(struct sch_ev *ev, struct sch_job *j, struct sch_node *n,
			    const Mu__AttemptEnded *report);

/* REPORT, or a copy with the cause END_LAUNCH_FAILED if the script's process failed before its exec and J is to be
 * tried again. Otherwise such a job keeps the exit code of that process. */
const Mu__AttemptEnded *sch__launch_report(struct sch_ev *ev, struct sch_job *j, struct sch_node *n,
					   const Mu__AttemptEnded *report);

/* The batch script of J has started on N. END is the report of its end, or NULL while it runs. */
void sch__launch_succeeded(struct sch_ev *ev, struct sch_job *j, struct sch_node *n,
			   const Mu__AttemptEnded *end);

/* By REPORT, an srun of J could not start tasks on one node alone. If J has failed, it may lose that node. */
void sch__step_blamed_node(struct sch_ev *ev, struct sch_job *j, const Mu__AttemptEnded *report);

/* The node of A reports that the tasks of its last step could not start. If J has failed and the same step works
 * elsewhere, J loses that node. */
void sch__step_start_failed(struct sch_ev *ev, struct sch_job *j, const struct sch_alloc *a,
			    const Mu__AttemptEnded *report);

#endif
