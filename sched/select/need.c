/* sched/select/need.c: see need.h. */
#include "sched/select/need.h"

#include "proto/config/line_keys.h"
#include "proto/layout/layout.h"
#include "sched/select/gpu_select.h"
#include "sched/state/partition.h"
#include "sched/state/share.h"
#include "sched/select/blocks.h"
#include "sched/state/topology.h"

bool sch__personal(const struct sch_state *st)
{
	bool any = st->user_shapes > 0;
	for (uint32_t i = 0; i < st->part_count && !any; i++)
		any = st->part[i]->row->conf->exclusive_user;
	return any;
}

bool sch__has_own_blocks(const struct sch_part *p)
{
	return p && mu_partition_ExclusiveTopo(p->row->conf);
}

static void need_blocks(const struct sch_state *st, struct sch_need *need)
{
	const struct sch_shape *s = need->shape;
	uint32_t most_nodes = sch__most_nodes(s->nodes_max, s->grows, s->job_gpus, s->ntasks);
	need->segment = s->segment;
	if (need->segment && sch__since(st, SCH_LEVEL_SEGMENT_HINT) &&
	    sch__segment_is_ignored(need->topology, need->segment, most_nodes))
		need->segment = 0;
	need->by_blocks = need->segment || need->topology->block_size_count;
	need->own_blocks = need->shape->own_blocks || sch__has_own_blocks(need->part);
	need->blocks_guarded = need->own_blocks || st->block_shapes;
	for (uint32_t i = 0; i < st->part_count && !need->blocks_guarded; i++)
		need->blocks_guarded = sch__has_own_blocks(st->part[i]);
	need->careful = need->careful || need->blocks_guarded;
}

static void need_gpus(struct sch_need *ret)
{
	const struct sch_shape *s = ret->shape;
	ret->node_gpus = (uint32_t)s->node_gpus;
	ret->task_gpus = (uint32_t)s->task_gpus;
	if (!ret->node_gpus && !ret->task_gpus && !s->job_gpus)
		return;
	if (ret->node_gpus || (uint64_t)s->job_gpus * s->tasks_per_gpu == s->ntasks)
		ret->tasks_per_gpu = s->tasks_per_gpu;
	ret->socket_gpus =
	    sch__need_since(ret, SCH_LEVEL_ALLOCATIONS) && !ret->takes_all ? s->socket_gpus : 0;
}

void sch__need_amounts(const struct sch_resolved *resolved, struct sch_need *need)
{
	need->cpus_per_task = (uint32_t)resolved->granted.cpus_per_task;
	need->cpus_per_gpu = (uint32_t)resolved->granted.cpus_per_gpu;
	need->mem_kind = resolved->mem_kind;
	need->mem_mib = resolved->mem_mib;
	need->node_cpus = resolved->node_cpus;
	need->max_mem_cpu = resolved->max_mem_cpu;
	need->max_mem_node = resolved->max_mem_node;
}

static bool alternates_sockets(const struct sch_state *st, const struct sch_need *need)
{
	const struct sch_shape *s = need->shape;
	if (s->tasks_per_socket)
		return true;
	if (s->socket_spread)
		return s->socket_spread != MU_SPREAD_BLOCK;
	if (sch__need_since(need, SCH_LEVEL_TASK_LAYOUT) && s->tasks_per_node && !s->node_gpus &&
	    !s->task_gpus && !s->job_gpus)
		return false;
	return !st->config.fill_sockets;
}

/* A partition's limit on CPUs, or UINT32_MAX. Earlier feature versions take 0 for no limit. */
static uint32_t cpu_limit(const struct sch_state *st, bool is_set, uint32_t limit)
{
	bool applies = limit || (is_set && sch__since(st, SCH_LEVEL_ZERO_VALUES));
	return applies ? limit : UINT32_MAX;
}

void sch__need(const struct sch_state *st, const struct sch_shape *shape, const struct sch_part *p,
	       uint32_t uid, struct sch_need *ret)
{
	const Mu__PartitionConf *c = p->row->conf;
	*ret = (struct sch_need){.shape = shape,
				 .by_core = st->config.by_core,
				 .by_socket = st->config.by_socket,
				 .memory = st->config.memory,
				 .emptiest = st->config.lln || c->lln,
				 .near = shape->near || (st->config.near && !shape->anywhere),
				 .max_nodes = c->has_max_nodes ? c->max_nodes : 0,
				 .user_only = shape->user_only || c->exclusive_user,
				 .uid = uid,
				 .part = p,
				 .cpu_cap = cpu_limit(st, c->has_max_cpus_node, c->max_cpus_node),
				 .socket_cap = cpu_limit(st, c->has_max_cpus_socket, c->max_cpus_socket)};
	ret->charges_threads = sch__charges_threads(st, shape);
	ret->by_core = ret->by_core || ret->charges_threads;
	ret->careful = c->max_cpus_node || c->max_cpus_socket || sch__personal(st);
	ret->share = ret->share_full = sch__share_most(p, shape);
	bool whole = shape->exclusive || st->config.linear;
	ret->exclusive = (whole && ret->share == 1) || sch__part_is_exclusive(p);
	ret->takes_all = ret->exclusive || (shape->exclusive && sch__since(st, SCH_LEVEL_SHARED_WHOLE_NODES));
	ret->tasks_per_core = shape->tasks_per_core ? shape->tasks_per_core : st->config.one_task_per_core;
	ret->needs_all_cpus = (shape->exclusive || ret->exclusive) && !st->config.linear &&
			      sch__since(st, SCH_LEVEL_EXCLUSIVE_CPU_LIMIT);
	if (ret->needs_all_cpus) /* As in Slurm, MaxCPUsPerSocket does not bind such a job. */
		ret->socket_cap = UINT32_MAX;
	struct sch_resolved resolved;
	sch__resolve_in(st, shape, p, &resolved);
	sch__need_amounts(&resolved, ret);
	ret->level = st->cluster->level;
	ret->cyclic =
	    sch__need_since(ret, SCH_LEVEL_ALLOCATIONS) && !ret->takes_all && alternates_sockets(st, ret);
	need_gpus(ret);
	sch__shares_need(st, ret);
	ret->topology = sch__topology(st, p);
	if (ret->topology->blocks && sch__since(st, SCH_LEVEL_BLOCKS))
		need_blocks(st, ret);
}
