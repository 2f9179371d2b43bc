/* sched/job/gpu_idle.h: takes the nodes' reports of GPU use, and carries out --gpu-idle.
 *
 * Each node times its own GPUs, and reports when they have all been idle for too long and when that ends. The job
 * hangs when the last of its nodes says so, in all its components, and some GPU was busy during the run. */
#ifndef SCHED_JOB_GPU_IDLE_H
#define SCHED_JOB_GPU_IDLE_H

#include "sched/job/evolve_attempt.h"

/* USAGE, which may be NULL, is N's report about J's present run. An outdated or oversized one is ignored. */
void sch__gpu_usage_reported(struct sch_ev *ev, struct sch_job *j, const struct sch_node *n,
			     const Mu__NodeGpuUsage *usage);

bool sch__gpus_hang(const struct sch_state *st, const struct sch_job *j);

/* Signals or requeues J if it hangs. Call after a change before which it did not. */
void sch__gpu_idle_act(struct sch_ev *ev, const struct sch_job *j);

#endif
