/* sched/select/divide.c: see divide.h. */
#include "sched/select/divide.h"

#include <stdlib.h>

#include "proto/value/hostlist.h"
#include "sched/record/state.h"
#include "sched/select/company.h"
#include "sched/select/gpu_types.h"
#include "sched/select/sockets.h"

static uint32_t least(uint32_t a, uint32_t b)
{
	return a < b ? a : b;
}

/* GPUs that are counted for the whole job: at least one each, the first nodes filled. */
static bool deal_gpus(struct sch_division *c)
{
	uint32_t gpus = c->goal.gpus;
	if (c->need->shape->gpu_type_count)
		return sch__gpu_types_divide(c->need->shape, c->pick, c->count);
	for (uint32_t i = 0; i < c->count; i++) {
		uint32_t later = c->count - 1 - i;
		c->pick[i].gpus = least(c->pick[i].gpus, gpus > later ? gpus - later : 1);
		gpus -= least(gpus, c->pick[i].gpus);
	}
	return !gpus;
}

/* The tasks for which the node gives CPUs in any case, because of --mincpus, its GPUs, its memory or the threads
 * of a core. */
static uint32_t tasks_paid_for(const struct sch_need *need, const struct sch_pick *p)
{
	uint64_t cpus = (uint64_t)(need->node_gpus ? need->node_gpus : p->gpus) * need->cpus_per_gpu;
	cpus = cpus > need->shape->mincpus ? cpus : need->shape->mincpus;
	/* Where CPUs are allocated singly, tasks still fill a core on each node first. */
	uint32_t core = need->shape->by_partition && !need->by_core && !need->by_socket
			    ? p->node->tpc
			    : sch__core_cpus(need, p->node);
	if (sch__need_since(need, SCH_LEVEL_TASK_LAYOUT) && !need->tasks_per_core && !need->cpus_per_gpu &&
	    cpus < core)
		cpus = core;
	uint64_t for_memory = sch__tasks_for_memory(need, p->node) * need->cpus_per_task;
	cpus = cpus > for_memory ? cpus : for_memory;
	if (!sch__need_since(need, SCH_LEVEL_ALLOCATIONS) || need->shape->overcommit ||
	    cpus <= need->cpus_per_task)
		return 1;
	cpus /= need->cpus_per_task;
	return cpus < p->tasks ? (uint32_t)cpus : p->tasks;
}

/* Turns what each chosen node could take into what it gets: at least one task each, then as many as its CPUs
 * hold anyway, then the first nodes filled. */
static bool deal(struct sch_division *c)
{
	uint32_t tasks = c->goal.tasks;
	uint64_t paid = 0;
	bool gpus_dealt = deal_gpus(c);
	for (uint32_t i = 0; i < c->count; i++)
		paid += tasks_paid_for(c->need, &c->pick[i]);
	for (uint32_t i = 0; i < c->count; i++) {
		uint32_t later = c->count - 1 - i, own = tasks_paid_for(c->need, &c->pick[i]);
		uint32_t most = tasks > later ? tasks - later : 1;
		paid -= own;
		if (!c->goal.each)
			c->pick[i].tasks = least(least(c->pick[i].tasks, most),
						 tasks > paid + own ? (uint32_t)(tasks - paid) : own);
		tasks -= least(tasks, c->pick[i].tasks);
	}
	return !tasks && gpus_dealt;
}

/* The same, as evenly as the nodes allow. Each round fills one node at least, or is the last. */
static bool deal_evenly(struct sch_division *c, struct mu_bits *full)
{
	uint32_t left = c->goal.tasks, open = c->count;
	uint32_t *most = calloc(c->count + 1, sizeof(most[0]));
	if (!most)
		abort();
	for (uint32_t i = 0; i < c->count; i++) {
		most[i] = c->pick[i].tasks;
		c->pick[i].tasks = 0;
	}
	while (left && open) {
		uint32_t share = left / open, extra = left % open;
		for (uint32_t i = 0; i < c->count && left; i++) {
			uint32_t more = share + (extra > 0), room = most[i] - c->pick[i].tasks;
			if (mu_bits_test(full, i))
				continue;
			extra -= extra > 0;
			more = least(least(more, room), left);
			c->pick[i].tasks += more;
			left -= more;
			if (c->pick[i].tasks == most[i]) {
				mu_bits_set(full, i);
				open--;
			}
		}
	}
	free(most);
	return !left;
}

/* MOST, lowered to the number of units of EACH that fit into BOUND. Either being 0 sets no bound. */
static uint32_t fitting(uint32_t most, uint64_t bound, uint64_t each)
{
	return bound && each && bound / each < most ? (uint32_t)(bound / each) : most;
}

/* Filling the first nodes must not break a limit per node that a more even division keeps. */
static void keep_within_node_limit(struct sch_division *c)
{
	const struct sch_need *need = c->need;
	const struct sch_node_limit *limit = &need->node_limit;
	uint32_t cpus = fitting(UINT32_MAX, limit->cpus, 1), gpus = fitting(UINT32_MAX, limit->gpus, 1);
	cpus = fitting(cpus, limit->mem_mib, need->mem_kind == SCH_MEM_CPU ? need->mem_mib : 0);
	gpus = fitting(gpus, limit->mem_mib, need->mem_kind == SCH_MEM_GPU ? need->mem_mib : 0);
	gpus = fitting(gpus, cpus, need->cpus_per_gpu);
	uint32_t tasks = fitting(UINT32_MAX, cpus, need->shape->overcommit ? 0 : need->cpus_per_task);
	tasks = fitting(tasks, gpus, need->task_gpus);
	gpus = fitting(gpus, tasks, need->tasks_per_gpu);
	tasks = c->goal.each ? UINT32_MAX : fitting(tasks, (uint64_t)gpus * need->tasks_per_gpu, 1);
	uint64_t all_tasks = 0, all_gpus = 0;
	for (uint32_t i = 0; i < c->count; i++) {
		all_tasks += least(c->pick[i].tasks, tasks);
		all_gpus += least(c->pick[i].gpus, gpus);
	}
	for (uint32_t i = 0; i < c->count && all_tasks >= c->goal.tasks && all_gpus >= c->goal.gpus; i++) {
		c->pick[i].tasks = least(c->pick[i].tasks, tasks);
		c->pick[i].gpus = least(c->pick[i].gpus, gpus);
	}
}

/* The tasks for each GPU of --gpus, if that is a whole number; else 0. */
static uint32_t tasks_per_job_gpu(const struct sch_division *c)
{
	return c->goal.gpus && !c->goal.each && c->goal.tasks % c->goal.gpus == 0
		   ? c->goal.tasks / c->goal.gpus
		   : 0;
}

static uint64_t all_tasks_of(const struct sch_division *c)
{
	return c->goal.each ? (uint64_t)c->goal.each * c->count : c->goal.tasks;
}

/* No more GPUs than belong to the tasks that the node has CPUs for. */
static struct sch_pick bound_gpus_by_cpus(const struct sch_division *c, struct sch_pick p)
{
	uint64_t cpus = c->need->by_core ? p.idle / p.node->tpc * sch__core_cpus(c->need, p.node) : p.idle;
	uint64_t tasks = all_tasks_of(c), fit = cpus / c->need->cpus_per_task;
	if (tasks % c->goal.gpus == 0)
		p.gpus = fitting(p.gpus, fit, tasks / c->goal.gpus);
	else if (c->goal.gpus % tasks == 0)
		p.gpus = fitting(p.gpus, fit * (c->goal.gpus / tasks), 1);
	return p;
}

static struct sch_pick bound_tasks_by_gpus(const struct sch_division *c, struct sch_pick p)
{
	uint32_t ratio = tasks_per_job_gpu(c);
	/* If tasks share GPUs anyway, Slurm gives each node the bound of the one with most GPUs. */
	uint32_t tasks = fitting(p.tasks, (uint64_t)ratio * (ratio == 1 ? p.gpus : c->most_gpus), 1);
	uint32_t paid =
	    c->need->cpus_per_gpu || c->need->shape->tasks_per_node ? 1 : tasks_paid_for(c->need, &p);
	p.tasks = tasks > paid ? tasks : paid;
	return p;
}

/* No more tasks than the cores near the node's GPUs hold. */
static struct sch_pick bound_tasks_by_affinity(const struct sch_division *c, struct sch_pick p)
{
	struct sch_need near = *c->need;
	struct sch_shape shape = *near.shape;
	shape.anywhere = !near.near; /* Without enforce-binding, it can use GPUs whose cores are busy. */
	near.shape = &shape;
	near.near = true;
	p.tasks = least(p.tasks, sch__fit_in(&near, c->o, p.node).tasks);
	return p;
}

/* An equal part of --gpus, if one socket has that many and the node's tasks would stay on one socket. */
static struct sch_pick bound_gpus_evenly(const struct sch_division *c, struct sch_pick p)
{
	const struct sch_shape *s = c->need->shape;
	const struct sch_node *n = p.node;
	uint32_t part = (c->goal.gpus + c->count - 1) / c->count;
	bool one_core =
	    all_tasks_of(c) * c->need->cpus_per_task <= (uint64_t)c->count * sch__core_cpus(c->need, n);
	bool equal_tasks = s->tasks_per_node || all_tasks_of(c) == c->count;
	if (!sch__has_sockets(n) || !(one_core || (c->need->cpus_per_task > 1 && equal_tasks)))
		return p;
	struct sch_gres_room none[SCH_GRES_PER_NODE] = {0};
	struct sch_ask ask = {.name = s->gpu_name, .type = s->job_gpu_type};
	struct sch_sockets sockets;
	sch__sockets_free(n, &(struct sch_room){.gres = none}, &ask, part, &sockets);
	p.gpus = sockets.located && sockets.usable ? least(p.gpus, part) : p.gpus;
	return p;
}

/* Applies BOUND to every pick, unless the nodes would no longer hold the job. */
static void prefer_bound(struct sch_division *c,
			 struct sch_pick (*bound)(const struct sch_division *, struct sch_pick))
{
	uint64_t tasks = 0, gpus = 0;
	for (uint32_t i = 0; i < c->count; i++) {
		struct sch_pick p = bound(c, c->pick[i]);
		if (!p.tasks || (c->goal.gpus && !p.gpus))
			return;
		tasks += p.tasks;
		gpus += p.gpus;
	}
	for (uint32_t i = 0; i < c->count && tasks >= c->goal.tasks && gpus >= c->goal.gpus; i++)
		c->pick[i] = bound(c, c->pick[i]);
}

/* Leaves no GPU over, so the later bounds, which know no types, take none away. */
static void settle_gpu_types(struct sch_division *c)
{
	deal_gpus(c);
}

static void match_gpus_to_cpus(struct sch_division *c)
{
	prefer_bound(c, bound_gpus_by_cpus);
}

static void equalize_gpus(struct sch_division *c)
{
	prefer_bound(c, bound_gpus_evenly);
}

static void keep_tasks_with_gpus(struct sch_division *c)
{
	deal_gpus(c);
	for (uint32_t i = 0; i < c->count; i++)
		if (c->pick[i].gpus > c->most_gpus)
			c->most_gpus = c->pick[i].gpus;
	prefer_bound(c, bound_tasks_by_gpus);
}

static void keep_tasks_near_gpus(struct sch_division *c)
{
	prefer_bound(c, bound_tasks_by_affinity);
}

/* Bounds each node by the job's remaining CPUs, less one core for each later node. Tasks of several cores can leave
 * some slack, which an even division takes from the fullest nodes. */
static void leave_cores_for_later(struct sch_division *c)
{
	uint32_t each = c->need->cpus_per_task, left = c->goal.tasks;
	uint64_t later_cpus = 0;
	for (uint32_t i = 0; i < c->count; i++)
		later_cpus += least(each, sch__core_cpus(c->need, c->pick[i].node));
	for (uint32_t i = 0; i < c->count; i++) {
		later_cpus -= least(each, sch__core_cpus(c->need, c->pick[i].node));
		uint32_t kept = (uint32_t)((later_cpus + each - 1) / each);
		c->pick[i].tasks = least(c->pick[i].tasks, left > kept ? left - kept : 1);
		left -= least(left, c->pick[i].tasks);
	}
}

/* ---- the rules ---- */

static bool has_node_limit(const struct sch_division *c)
{
	const struct sch_node_limit *limit = &c->need->node_limit;

	return limit->cpus || limit->mem_mib || limit->gpus;
}

static bool has_gpu_types(const struct sch_division *c)
{
	return c->need->shape->gpu_type_count != 0;
}

static bool has_job_gpus_and_tasks(const struct sch_division *c)
{
	return c->goal.gpus && c->count > 1 && !c->need->shape->gpus_without_tasks;
}

static bool has_unbound_gpus_on_three_nodes(const struct sch_division *c)
{
	bool bound = c->need->near || c->need->tasks_per_gpu || c->need->cpus_per_gpu;

	return c->goal.gpus && c->count > 2 && !bound;
}

static bool has_equal_tasks(const struct sch_division *c)
{
	return c->goal.each != 0;
}

static bool is_spread(const struct sch_division *c)
{
	return c->need->shape->spread;
}

static bool has_one_node(const struct sch_division *c)
{
	return c->count == 1;
}

static bool has_whole_tasks_per_gpu(const struct sch_division *c)
{
	return tasks_per_job_gpu(c) != 0;
}

static bool has_free_tasks_beside_node_gpus(const struct sch_division *c)
{
	const struct sch_shape *s = c->need->shape;
	bool free_tasks = !tasks_per_job_gpu(c) && !s->tasks_per_node && c->goal.tasks > c->count;

	return free_tasks && c->need->node_gpus && !s->anywhere;
}

static bool has_task_gpus(const struct sch_division *c)
{
	return c->need->task_gpus != 0;
}

static bool has_tasks_per_node(const struct sch_division *c)
{
	return c->need->shape->tasks_per_node != 0;
}

static bool is_bound_to_node_gpus(const struct sch_division *c)
{
	return c->need->near && c->need->node_gpus;
}

static bool has_plain_wide_tasks(const struct sch_division *c)
{
	const struct sch_shape *s = c->need->shape;

	return c->need->cpus_per_task != 1 && !s->job_gpus && !s->mincpus && !s->overcommit &&
	       (!c->count || sch__tasks_for_memory(c->need, c->pick[0].node) <= 1);
}

enum method { NEXT_RULE, FILL_FIRST_NODES, DIVIDE_EVENLY };

/* In order, each rule that applies may narrow the picks, and the first that names a method ends the list.
 * A rule never changes, because "can it ever run" is replayed: add one with a new level instead. The comments give
 * requests whose division by Slurm 24.11 is kept in tests/compat/allocation/rules.txt or in task_layout.scn. */
static const struct rule {
	bool (*applies)(const struct sch_division *c);
	void (*narrow)(struct sch_division *c);
	enum method method;
	uint32_t since_level;
} rules[] = {
    {has_node_limit, keep_within_node_limit, NEXT_RULE, 0},
    /* -N2 --gpus=a:3,b:2 */
    {has_gpu_types, settle_gpu_types, NEXT_RULE, SCH_LEVEL_GPU_TYPES},
    /* -N2 --gpus=4 --ntasks=2 -c12 */
    {has_job_gpus_and_tasks, match_gpus_to_cpus, NEXT_RULE, SCH_LEVEL_TASK_LAYOUT},
    /* -N3 --gpus=6 --ntasks=6 -c2 */
    {has_unbound_gpus_on_three_nodes, equalize_gpus, NEXT_RULE, SCH_LEVEL_TASK_LAYOUT},
    {has_equal_tasks, NULL, FILL_FIRST_NODES, 0},
    {is_spread, NULL, DIVIDE_EVENLY, 0},
    {has_one_node, NULL, FILL_FIRST_NODES, 0},
    /* -N2 -n8 --gpus=8 */
    {has_whole_tasks_per_gpu, keep_tasks_with_gpus, NEXT_RULE, SCH_LEVEL_TASK_LAYOUT},
    /* -N2 --ntasks=4 -c2 --gres=gpu:2 --gres-flags=enforce-binding */
    {has_free_tasks_beside_node_gpus, keep_tasks_near_gpus, NEXT_RULE, SCH_LEVEL_TASK_LAYOUT},
    /* -N2 --ntasks=6 -c2 --gpus-per-task=1 --gres-flags=enforce-binding */
    {has_task_gpus, NULL, FILL_FIRST_NODES, SCH_LEVEL_TASK_LAYOUT},
    /* -N3 -n7 --ntasks-per-node=4 */
    {has_tasks_per_node, NULL, DIVIDE_EVENLY, SCH_LEVEL_TASK_LAYOUT},
    /* -N2 --ntasks=4 -c2 --gres=gpu:2 --gres-flags=enforce-binding */
    {is_bound_to_node_gpus, NULL, DIVIDE_EVENLY, SCH_LEVEL_TASK_LAYOUT},
    /* -N4 -n16 -c2 --gres=gpu:4 */
    {has_plain_wide_tasks, leave_cores_for_later, DIVIDE_EVENLY, SCH_LEVEL_TASK_LAYOUT},
};

static enum method apply_rules(struct sch_division *c)
{
	for (const struct rule *rule = rules; rule < rules + sizeof rules / sizeof *rules; rule++) {
		if (!sch__need_since(c->need, rule->since_level) || !rule->applies(c))
			continue;
		if (rule->narrow)
			rule->narrow(c);
		if (rule->method != NEXT_RULE)
			return rule->method;
	}
	return FILL_FIRST_NODES;
}

/* ---- a division that the job lists itself ---- */

static int compare_rank(const void *node, const void *pick)
{
	uint32_t a = ((const struct sch_node *)node)->rank, b = ((const struct sch_pick *)pick)->node->rank;
	return a < b ? -1 : a > b;
}

/* How often an arbitrary distribution names each pick. NULL unless it has one name for each task, and names exactly
 * the picks. */
static const uint32_t *listed_tasks(const struct sch_division *c, struct mu_arena *arena)
{
	const struct sch_need *need = c->need;
	char **names;
	size_t count;
	if (!sch__need_since(need, SCH_LEVEL_TASK_LAYOUT) || !need->shape->arbitrary || c->goal.each ||
	    need->tasks_per_gpu ||
	    mu_hostlist_expand(need->shape->required->text, c->goal.tasks, arena, &names, &count, NULL) ||
	    count != c->goal.tasks)
		return NULL;
	uint32_t *tasks = mu_arena_alloc(arena, c->count * sizeof(tasks[0])), named = 0;
	for (size_t i = 0; i < count; i++) {
		const struct sch_node *n = sch__node(c->o->st, names[i]);
		const struct sch_pick *p = n ? bsearch(n, c->pick, c->count, sizeof(*p), compare_rank) : NULL;
		if (!p)
			return NULL;
		named += tasks[p - c->pick]++ == 0;
	}
	return named == c->count ? tasks : NULL;
}

static bool deal_as_listed(struct sch_division *c, const uint32_t *tasks)
{
	for (uint32_t i = 0; i < c->count; i++) {
		if (c->pick[i].tasks < tasks[i])
			return false;
		c->pick[i].tasks = tasks[i];
	}
	return deal_gpus(c);
}

/* ---- the interface ---- */

bool sch__divide(struct sch_division *c)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const uint32_t *listed = listed_tasks(c, &arena);
	if (listed)
		return deal_as_listed(c, listed);
	if (apply_rules(c) == FILL_FIRST_NODES)
		return deal(c);
	struct mu_bits full = {0};
	uint32_t tasks = c->goal.tasks;
	c->goal.tasks = tasks > c->count ? tasks : c->count;
	bool ok = deal_evenly(c, &full);
	mu_bits_free(&full);
	return deal_gpus(c) && ok;
}

void sch__add_optional_cpus(const struct sch_need *need, const struct sch_overlay *o, struct sch_pick *pick,
			    uint32_t count)
{
	const struct sch_shape *s = need->shape;
	bool by_gpus = s->cpus_per_gpu && !need->node_gpus;
	bool by_tasks = s->near && (need->node_gpus || need->task_gpus) && !need->cpus_per_gpu &&
			!need->socket_gpus && !s->tasks_per_node && !s->grows && !s->overcommit &&
			s->ntasks > count;
	uint64_t most = by_tasks && need->node_gpus ? UINT64_MAX : 0; /* GPUs or tasks */
	if (!sch__need_since(need, SCH_LEVEL_TASK_LAYOUT) || count < 2 || !(by_gpus || by_tasks) ||
	    need->exclusive || need->share_full > 1)
		return;
	for (uint32_t i = 0; i < count; i++) {
		uint64_t own = by_gpus ? sch__use_gpus(need, &pick[i]) : pick[i].tasks;
		most = own > most ? own : most;
		if (own == most)
			continue;
		struct sch_pick room = sch__fit_in(need, o, pick[i].node);
		uint64_t possible = by_gpus ? sch__use_gpus(need, &room) : room.tasks;
		uint32_t each = by_gpus ? need->cpus_per_gpu : need->cpus_per_task;
		pick[i].optional_cpus = (uint32_t)(possible < most ? possible : most) * each;
	}
}
