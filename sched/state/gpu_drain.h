/* sched/state/gpu_drain.h: single GPUs that an operator has taken out of service.
 *
 * A drained GPU is taken in every room of its node: by the job that holds it whole, or else as if by a job that never
 * ends. So no start, plan or preemption counts on it. Code that reports what jobs hold must leave out the idle ones. */
#ifndef SCHED_STATE_GPU_DRAIN_H
#define SCHED_STATE_GPU_DRAIN_H

#include "sched/record/state.h"

/* How many units of gres entry ENTRY of N jobs hold. RET_UNITS, which may be NULL, gets which. */
uint64_t sch__held_units(const struct sch_node *n, uint32_t entry, struct mu_bits *ret_units);
/* Frees the idle drained GPUs in N's room, until the next sch__node_index. */
void sch__show_drained_gpus(struct sch_node *n);
/* Replaces the drains of N by copies of the COUNT in DRAIN, which may be its own. The caller then indexes N. */
void sch__gpu_drains_set(struct sch_node *n, Mu__GpuDrain *const *drain, size_t count);
/* The same, together with the drains of cards that have left N (sched/apply/gpu_identity.h). */
void sch__gpu_drains_replace(struct sch_node *n, Mu__GpuDrain *const *drain, size_t count,
			     Mu__GpuDrain *const *absent, size_t absent_count);

/* Whether JOB holds a drained GPU, whole or in shares. */
bool sch__job_has_drained_gpu(const struct sch_job *job);

#endif
