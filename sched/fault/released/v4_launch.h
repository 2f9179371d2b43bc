/* sched/fault/released/v4_launch.h: how feature versions 2 to 4 charge a failed launch.
 * Released logs replay through this code, so it never changes. */
#ifndef SCHED_FAULT_RELEASED_V4_LAUNCH_H
#define SCHED_FAULT_RELEASED_V4_LAUNCH_H

#include "sched/fault/run_end.h"
#include "sched/record/state.h"

/* Versions 2 and 3: drains N unless the job is to blame for the failed launch, and says how the run ends. */
struct sch_run_end sch__v3_launch_failed(struct sch_ev *ev, struct sch_job *j, struct sch_node *n,
					 const Mu__AttemptEnded *report);

/* Version 4: as sch__launch_failed, for the code FAILURE. Sets requeue_cause. */
enum sch_end_cause sch__v4_launch_failed(struct sch_ev *ev, struct sch_job *j, struct sch_node *n,
					 const Mu__AttemptEnded *report, uint32_t failure);

#endif
