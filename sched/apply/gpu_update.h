/* sched/apply/gpu_update.h: applies a NodeUpdate that drains or resumes single GPUs. */
#ifndef SCHED_APPLY_GPU_UPDATE_H
#define SCHED_APPLY_GPU_UPDATE_H

#include "sched/record/state.h"

/* Changes all nodes of the event, or none. */
int sch__evolve_gpu_update(struct sch_ev *ev);

#endif
