/* sched/needs/resolved.c: see resolved.h. */
#include "sched/needs/resolved.h"

#include <strings.h>

#include "proto/base/min_max.h"
#include "proto/config/conf.h"
#include "proto/config/job_defaults.h"
#include "sched/needs/released_resolved.h"
#include "sched/needs/shape.h"
#include "sched/record/released_options.h"

/* A default or a maximum is given per CPU or per node. */
struct memory_setting {
	uint64_t cpu_mib, node_mib;
	bool is_zero; /* jobs hold no memory */
};

/* A partition's setting replaces the cluster's, also if that is of the other kind. */
static struct memory_setting setting_in_effect(struct memory_setting partition, struct memory_setting cluster)
{
	return partition.cpu_mib || partition.node_mib ? partition : cluster;
}

static struct memory_setting default_memory(const struct sch_state *st, const Mu__PartitionConf *part)
{
	const Mu__Config *cluster = sch__conf(st);

	/* As in Slurm, DefMemPerCPU=0 is a setting too, and DefMemPerNode=0 is none. */
	if (part->has_def_mem_cpu_mib && !part->def_mem_cpu_mib && !part->def_mem_node_mib &&
	    sch__since(st, SCH_LEVEL_ZERO_DEFAULT_MEMORY))
		return (struct memory_setting){.is_zero = true};
	return setting_in_effect(
	    (struct memory_setting){.cpu_mib = part->def_mem_cpu_mib, .node_mib = part->def_mem_node_mib},
	    (struct memory_setting){.cpu_mib = cluster->def_mem_cpu_mib,
				    .node_mib = cluster->def_mem_node_mib});
}

static struct memory_setting max_memory(const Mu__Config *cluster, const Mu__PartitionConf *part)
{
	return setting_in_effect(
	    (struct memory_setting){.cpu_mib = part->max_mem_cpu_mib, .node_mib = part->max_mem_node_mib},
	    (struct memory_setting){.cpu_mib = cluster->max_mem_cpu_mib,
				    .node_mib = cluster->max_mem_node_mib});
}

void sch__mem_asked(const Mu__JobSpec *spec, enum sch_mem_kind *ret_kind, uint64_t *ret_mib)
{
	*ret_kind = spec->has_mem_gpu_mib ? SCH_MEM_GPU : SCH_MEM_NONE;
	*ret_mib = spec->mem_gpu_mib;
	if (spec->has_mem_cpu_mib) {
		*ret_kind = SCH_MEM_CPU;
		*ret_mib = spec->mem_cpu_mib;
	} else if (spec->has_mem_node_mib) {
		*ret_kind = SCH_MEM_NODE;
		*ret_mib = spec->mem_node_mib;
	}
}

bool sch__part_is_exclusive(const struct sch_part *part)
{
	const char *oversubscribe = part->row->conf->oversubscribe;

	return oversubscribe && strcasecmp(oversubscribe, "EXCLUSIVE") == 0;
}

static bool has_gpus(const struct sch_shape *shape)
{
	return shape->node_gpus || shape->task_gpus || shape->job_gpus;
}

/* --mem-per-gpu=0 asks for the default. */
static bool names_memory(const struct sch_shape *shape)
{
	return shape->mem_kind == SCH_MEM_GPU ? shape->mem_mib > 0 : shape->mem_kind != SCH_MEM_NONE;
}

static void grant_memory(struct sch_resolved *r, enum sch_mem_kind kind, uint64_t mib)
{
	r->mem_kind = kind;
	r->mem_mib = mib;
	r->granted.mem_cpu_mib = kind == SCH_MEM_CPU ? mib : 0;
	r->granted.mem_node_mib = kind == SCH_MEM_NODE ? mib : 0;
	r->granted.mem_gpu_mib = kind == SCH_MEM_GPU ? mib : 0;
}

/* Without a default a job gets the maximum, and without that all memory of its nodes, if memory is allocated at all. For
 * all CPUs of a node, the maximum per CPU could be more than the node has. */
static void grant_default_memory(const struct sch_state *st, struct memory_setting preset,
				 struct memory_setting max, bool prefers_all, struct sch_resolved *r)
{
	if (preset.cpu_mib)
		grant_memory(r, SCH_MEM_CPU, preset.cpu_mib);
	else if (preset.node_mib)
		grant_memory(r, SCH_MEM_NODE, preset.node_mib);
	else if (max.cpu_mib && !max.node_mib && !prefers_all)
		grant_memory(r, SCH_MEM_CPU, max.cpu_mib);
	else if (st->config.memory && (max.node_mib || !preset.is_zero))
		grant_memory(r, SCH_MEM_NODE, max.node_mib);
	else
		grant_memory(r, SCH_MEM_NONE, 0);
}

static uint64_t divide_up(uint64_t total, uint64_t each)
{
	return (total + each - 1) / each;
}

struct node_size {
	uint64_t mib, cpus;
};

/* The least that a node of PART has for jobs. */
static struct node_size smallest_node(const struct sch_state *st, const struct sch_part *part)
{
	struct node_size least = {UINT64_MAX, UINT64_MAX};
	const uint8_t *key = NULL;
	size_t len = 0;

	/* The nodes of a class have the same memory. */
	for (const struct sch_class *c; (c = mu_map_seek(&st->classes, key, len, key != NULL, &key, &len));) {
		if (!mu_bits_intersects(&c->nodes, &part->nodes))
			continue;
		const Mu__NodeRow *row = c->sample->row;
		uint64_t kept = row->conf ? row->conf->mem_spec_limit_mib : 0;

		least.mib = MU_MIN(least.mib, row->real_memory_mib > kept ? row->real_memory_mib - kept : 0);
		least.cpus = MU_MIN(least.cpus, c->sample->cpu_end);
	}
	return least;
}

uint64_t sch__smallest_node_mib(const struct sch_state *st, const struct sch_part *part)
{
	return smallest_node(st, part).mib;
}

/* The memory that the job needs on a node, if that is given per node. --mem=0 counts as the smallest node's. */
static uint64_t node_memory(const struct sch_state *st, const struct sch_shape *shape,
			    const struct sch_part *part, const struct sch_resolved *r)
{
	if (r->mem_kind != SCH_MEM_NODE || r->mem_mib || !names_memory(shape))
		return r->granted.mem_node_mib;
	uint64_t mib = sch__smallest_node_mib(st, part);

	return mib == UINT64_MAX ? 0 : mib;
}

static uint64_t tasks_of_node(const struct sch_shape *shape)
{
	if (shape->overcommit)
		return 1;
	return shape->tasks_per_node ? shape->tasks_per_node
				     : divide_up(MU_MAX(shape->ntasks, 1), MU_MAX(shape->nodes_min, 1));
}

static uint32_t bounded_cpus(uint64_t cpus)
{
	return (uint32_t)MU_MIN(cpus, SCH_CPUS_PER_NODE + 1);
}

/* More memory per CPU than MaxMemPerCPU allows becomes more CPUs per task, with less memory for each. */
static void add_cpus_for_cpu_memory(const struct sch_shape *shape, struct sch_resolved *r)
{
	uint64_t factor = divide_up(r->mem_mib, r->max_mem_cpu), asked = r->granted.cpus_per_task;

	if (factor <= 1)
		return;
	grant_memory(r, SCH_MEM_CPU, divide_up(r->mem_mib, factor));
	r->granted.cpus_per_task = bounded_cpus(asked * factor);
	r->exceeds_memory = r->granted.cpus_per_task > SCH_CPUS_PER_NODE;
	/* Slurm raises MinCPUsNode only for a job that leaves its number of tasks open. */
	if (tasks_of_node(shape) > 1 || shape->task_gpus)
		r->shown_node_cpus = bounded_cpus(asked * MU_MAX(shape->tasks_per_node, 1));
}

/* The CPUs that NODE_MIB needs under MaxMemPerCPU are divided among a node's tasks, rounding up. */
static void add_cpus_for_node_memory(const struct sch_shape *shape, uint64_t node_mib, uint64_t max_cpu_mib,
				     struct sch_resolved *r)
{
	uint64_t needed = divide_up(node_mib, max_cpu_mib), tasks = tasks_of_node(shape);
	uint64_t asked = r->granted.cpus_per_task, each = divide_up(needed, tasks);

	if (needed <= MU_MAX(asked * MU_MAX(shape->tasks_per_node, 1), shape->mincpus))
		return;
	r->shown_node_cpus = bounded_cpus(MU_MAX(each * tasks, asked));
	if (each <= asked)
		return;
	r->granted.cpus_per_task = bounded_cpus(each);
	r->node_cpus = r->shown_node_cpus;
}

/* As in Slurm, a job without --mem or --mem-per-cpu needs CPUs for the default memory of a node, even if it has memory
 * per GPU. Without a default, that is all memory. Returns that amount, or 0 if the rule does not apply. */
static uint64_t implied_node_memory(const struct sch_state *st, const struct sch_shape *shape,
				    const struct sch_part *part, uint64_t max_cpu_mib)
{
	const Mu__PartitionConf *conf = part->row->conf;

	if (!max_cpu_mib || !st->config.memory || shape->mem_kind == SCH_MEM_CPU ||
	    shape->mem_kind == SCH_MEM_NODE)
		return 0;
	struct memory_setting preset = default_memory(st, conf);

	if (preset.cpu_mib || preset.is_zero || !sch__since(st, SCH_LEVEL_CPUS_FOR_MEMORY) ||
	    sch__released_option_acts(st, SCH_COMPAT_MEMORY_CPUS))
		return 0;
	uint64_t mib = preset.node_mib ? preset.node_mib : smallest_node(st, part).mib;

	return mib == UINT64_MAX ? 0 : mib;
}

/* Whether each node of PART has room for CPUS, once they are divided among the tasks. */
static bool cpus_fit(const struct sch_state *st, const struct sch_shape *shape, const struct sch_part *part,
		     uint64_t cpus)
{
	uint64_t tasks = tasks_of_node(shape), cap = part->row->conf->max_cpus_node;

	if (cpus > tasks)
		cpus = divide_up(cpus, tasks) * tasks;
	return cpus <= smallest_node(st, part).cpus && (!cap || cpus <= cap);
}

static uint64_t gpus_of_node(const struct sch_shape *shape)
{
	if (shape->node_gpus)
		return shape->node_gpus;
	if (shape->task_gpus)
		return shape->task_gpus * tasks_of_node(shape);
	return divide_up(shape->job_gpus, MU_MAX(shape->nodes_min, 1));
}

bool sch__charges_threads(const struct sch_state *st, const struct sch_shape *shape)
{
	return shape->by_partition && shape->threads && !st->config.by_core && !st->config.by_socket;
}

struct sch_gpu_defaults sch__gpu_defaults(const struct sch_state *st, const struct sch_part *part)
{
	const Mu__PartitionConf *conf = part->row->conf;

	return (struct sch_gpu_defaults){
	    .cpus =
		(uint32_t)mu_job_default(conf, MU_PARTITION_EXTRA_DefCpuPerGPU, st->config.def_cpus_per_gpu),
	    .mem_mib = mu_job_default(conf, MU_PARTITION_EXTRA_DefMemPerGPU, st->config.def_mem_gpu_mib)};
}

void sch__resolve_with(const struct sch_state *st, const struct sch_shape *shape, const struct sch_part *part,
		       struct sch_gpu_defaults gpu_defaults, struct sch_resolved *ret)
{
	struct memory_setting max = max_memory(sch__conf(st), part->row->conf);

	*ret = (struct sch_resolved){.granted = sch__shape_request(shape)};
	if (!shape->by_partition) {
		sch__released_resolve(st, shape, part, gpu_defaults, ret);
		return;
	}
	bool has_whole_nodes = shape->exclusive || sch__part_is_exclusive(part);
	uint64_t implied_mib = implied_node_memory(st, shape, part, max.cpu_mib);
	/* Slurm refuses a job for which that does not fit. Here it counts with its own memory instead. */
	bool counts_implied = implied_mib && cpus_fit(st, shape, part, divide_up(implied_mib, max.cpu_mib));

	/* 1. The memory that the job names, where 0 is all of a node's; or else the default. */
	if (!names_memory(shape))
		grant_default_memory(st, default_memory(st, part->row->conf), max,
				     has_whole_nodes || counts_implied, ret);
	else if (shape->mem_mib)
		grant_memory(ret, shape->mem_kind, shape->mem_mib);
	else
		grant_memory(ret, SCH_MEM_NODE, 0);
	ret->requested = ret->granted;

	/* 2. What GPUs bring along, unless the job says otherwise. */
	if (has_gpus(shape) && !shape->cpus_per_gpu && !shape->cpus_given)
		ret->granted.cpus_per_gpu = gpu_defaults.cpus;
	if (has_gpus(shape) && !names_memory(shape) && gpu_defaults.mem_mib)
		grant_memory(ret, SCH_MEM_GPU, gpu_defaults.mem_mib);

	/* 3. The bounds. As in Slurm, they do not otherwise apply to memory per GPU. */
	if (counts_implied)
		add_cpus_for_node_memory(shape, implied_mib, max.cpu_mib, ret);
	else if (implied_mib && ret->mem_kind == SCH_MEM_GPU)
		add_cpus_for_node_memory(shape, ret->mem_mib * gpus_of_node(shape), max.cpu_mib, ret);
	if (ret->mem_kind == SCH_MEM_GPU)
		return;
	ret->max_mem_cpu = max.cpu_mib;
	if (max.cpu_mib && ret->mem_kind == SCH_MEM_CPU)
		add_cpus_for_cpu_memory(shape, ret);
	else if (max.cpu_mib && !counts_implied)
		add_cpus_for_node_memory(shape, node_memory(st, shape, part, ret), max.cpu_mib, ret);
	bool has_bounded_default = ret->mem_kind == SCH_MEM_CPU && !sch__released_exempts_default(st) &&
				   !sch__released_option_acts(st, SCH_COMPAT_MEMORY_CPUS);

	if (max.node_mib && (names_memory(shape) || has_bounded_default)) {
		ret->max_mem_node = max.node_mib;
		ret->exceeds_memory = node_memory(st, shape, part, ret) > max.node_mib;
	}
}

void sch__resolve_in(const struct sch_state *st, const struct sch_shape *shape, const struct sch_part *part,
		     struct sch_resolved *ret)
{
	struct sch_gpu_defaults none = {0};

	sch__resolve_with(st, shape, part, has_gpus(shape) ? sch__gpu_defaults(st, part) : none, ret);
}
