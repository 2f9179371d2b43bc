/* sched/select/node_cpus.h: what a job's counts of CPUs come to on the cores and threads of one node. For place.c, which
 * calls these for each node of each search. */
#ifndef SCHED_SELECT_NODE_CPUS_H
#define SCHED_SELECT_NODE_CPUS_H

#include "sched/select/need.h"

/* The CPUs that are reserved for the system, by the node or by the job. */
static inline uint32_t spec_cpus(const struct sch_need *need, const struct sch_node *n)
{
	const struct sch_shape *s = need->shape;
	uint32_t tpc = n->tpc;
	uint64_t own = (uint64_t)s->spec_cores * tpc;
	if (!s->own_spec)
		return n->spec_cpus;
	if (s->spec_threads)
		own = (s->spec_threads + (uint64_t)tpc - 1) / tpc * tpc;
	return own < n->row->cpus ? (uint32_t)own : n->row->cpus;
}

/* How many CPUs jobs may have. */
static inline uint32_t cpus_given(const struct sch_need *need, const struct sch_node *n)
{
	return need->shape->own_spec ? n->row->cpus - spec_cpus(need, n) : n->cpu_end;
}

/* CPUs of one core that tasks of this shape use. */
static inline uint32_t cpus_per_core(const struct sch_need *need, const struct sch_node *n)
{
	uint32_t tpc = n->tpc, threads = need->shape->threads;
	return need->by_core && threads && threads < tpc ? threads : tpc;
}

/* Whether a task keeps other tasks off the further threads of its cores. */
static inline bool has_cores_alone(const struct sch_need *need)
{
	return need->tasks_per_core == 1 && need->by_core && !need->shape->overcommit && !need->takes_all &&
	       sch__need_since(need, SCH_LEVEL_CPUS_BY_CORE);
}

/* The CPUs of one task, with the threads that it leaves idle. */
static inline uint32_t cpus_of_task(const struct sch_need *need, const struct sch_node *n)
{
	if (!has_cores_alone(need))
		return need->cpus_per_task;
	uint32_t threads = cpus_per_core(need, n);
	return (need->cpus_per_task + threads - 1) / threads * threads;
}

/* What each of COUNT CPUs takes that a job requests apart from its tasks. As in Slurm, each stands for a task with a core
 * of its own, as long as the node has more cores than that. */
static inline uint32_t threads_per_cpu(const struct sch_need *need, const struct sch_node *n, uint64_t count)
{
	bool are_cores =
	    has_cores_alone(need) && need->cpus_per_task == 1 && count < cpus_given(need, n) / n->tpc;
	return are_cores ? cpus_per_core(need, n) : 1;
}

static inline uint32_t cpus_of_gpu(const struct sch_need *need, const struct sch_node *n)
{
	uint64_t gpus = need->node_gpus ? need->node_gpus : need->shape->job_gpus;
	if (!need->cpus_per_gpu || need->task_gpus || need->socket_gpus)
		return need->cpus_per_gpu;
	return need->cpus_per_gpu * threads_per_cpu(need, n, gpus * need->cpus_per_gpu);
}

/* The CPUs that --mincpus gives the job on N. */
static inline uint32_t min_cpus(const struct sch_need *need, const struct sch_node *n)
{
	const struct sch_shape *s = need->shape;
	if (s->mincpus_selects && sch__need_since(need, SCH_LEVEL_MINCPUS_SELECTS))
		return 0;
	return s->mincpus && s->ntasks <= s->nodes_min ? s->mincpus * threads_per_cpu(need, n, s->mincpus)
						       : s->mincpus;
}

#endif
