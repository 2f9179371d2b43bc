/* sched/select/place.c: how much of a node a job could have, and which parts of it: the lowest free devices, then
 * the cores nearest to them, then the lowest free ones of each socket in turn. Nothing here depends on time or on other jobs: only
 * on what the overlay says is taken. */
#include "proto/base/min_max.h"
#include "proto/config/node_figures.h"
#include "proto/layout/layout.h"
#include "proto/config/conf_gres.h"
#include "sched/gres/gpu_index.h"
#include "sched/gres/gpu_shares.h"
#include "sched/select/company.h"
#include "sched/select/gpu_select.h"
#include "sched/select/gpu_types.h"
#include "sched/select/gres_totals.h"
#include "sched/select/node_cpus.h"
#include "sched/select/place.h"
#include "sched/select/sockets.h"
#include "sched/select/timeline.h"
#include "sched/needs/features.h"
#include "sched/needs/gpus.h"
#include "sched/state/partition.h"
#include "sched/state/room.h"
#include "sched/state/share.h"
#include "sched/state/topology.h"

#include <assert.h>
#include <stdlib.h>

static bool is_gpu(const struct sch_ask *ask)
{
	return strcmp(sch__text(ask->name) ? sch__text(ask->name) : "", "gpu") == 0;
}

/* ---- one node ---- */

static bool is_spec(const struct sch_need *need, const struct sch_node *n, uint32_t cpu)
{
	if (need->shape->own_spec)
		return mu_node_cpu_is_specialized(n->row, n->row->cpus, spec_cpus(need, n), cpu);
	return mu_bits_test(&n->spec, cpu);
}

static uint64_t mem_end(const struct sch_node *n)
{
	uint64_t spec = n->row->conf ? n->row->conf->mem_spec_limit_mib : 0;
	return n->row->real_memory_mib > spec ? n->row->real_memory_mib - spec : 0;
}

uint32_t sch__core_cpus(const struct sch_need *need, const struct sch_node *n)
{
	return need->by_core ? cpus_per_core(need, n) : 1;
}

/* The fewest CPUs that it has on N. A job that names no memory, or is from an earlier feature version, needs no more
 * than all CPUs for all memory. */
static uint64_t least_cpus(const struct sch_need *need, const struct sch_node *n)
{
	uint32_t least = MU_MAX(need->node_cpus, min_cpus(need, n));
	if (need->mem_kind == SCH_MEM_GPU)
		return least;
	if (need->mem_kind != SCH_MEM_NODE || !need->max_mem_cpu)
		return min_cpus(need, n);
	bool is_strict = need->shape->by_partition && need->shape->mem_kind != SCH_MEM_NONE;
	uint64_t cpus =
	    ((need->mem_mib ? need->mem_mib : mem_end(n)) + need->max_mem_cpu - 1) / need->max_mem_cpu;
	if (!need->mem_mib && !is_strict && cpus > cpus_given(need, n))
		cpus = cpus_given(need, n);
	cpus = (cpus * cpus_per_core(need, n) + n->tpc - 1) /
	       n->tpc; /* Threads that it leaves idle are its too. */
	return cpus > least ? cpus : least;
}

uint64_t sch__tasks_for_memory(const struct sch_need *need, const struct sch_node *n)
{
	uint64_t cpus = least_cpus(need, n);
	if (!need->shape->by_partition || cpus <= min_cpus(need, n))
		return 0;
	return (cpus + need->cpus_per_task - 1) / need->cpus_per_task;
}

uint32_t sch__step_of(const struct sch_need *need, const struct sch_node *n)
{
	if (!need->by_socket)
		return need->by_core ? n->tpc : 1;
	return (n->row->cores_per_socket ? n->row->cores_per_socket : 1) * n->tpc;
}

uint32_t sch__socket_cpus(const struct sch_node *n)
{
	uint32_t cpus = n->row->cores_per_socket * n->tpc;
	return cpus && cpus < n->row->cpus ? cpus : n->row->cpus;
}

uint32_t sch__cpu_cap(const struct sch_need *need, const struct sch_node *n, uint32_t held)
{
	uint32_t each = sch__socket_cpus(n), step = sch__step_of(need, n);
	uint32_t of_node = need->cpu_cap == UINT32_MAX ? UINT32_MAX : need->cpu_cap - MU_MIN(held, need->cpu_cap);
	if (need->socket_cap >= each)
		return of_node;
	uint32_t of_sockets = need->socket_cap / step * step * (n->row->cpus / each);
	of_sockets -= MU_MIN(held, of_sockets);
	if (need->charges_threads) /* The limit of a socket counts idle threads too. */
		of_sockets = of_sockets / n->tpc * cpus_per_core(need, n);
	return MU_MIN(of_sockets, of_node);
}

static bool block_free(const struct sch_need *need, const struct sch_node *n, const struct sch_room *r,
		       uint32_t b, uint32_t step)
{
	for (uint32_t t = 0; t < step; t++)
		if (mu_bits_test(&r->cpu, b + t) || is_spec(need, n, b + t))
			return false;
	return true;
}

/* Whole ones; where only numbers are known, as on the line, as many as the free cores could be. */
static uint32_t sockets_free(const struct sch_need *need, const struct sch_node *n, const struct sch_room *r,
			     uint32_t step)
{
	uint32_t tpc = n->tpc, cores = cpus_given(need, n) / tpc, count = 0;
	if (mu_bits_count(&r->cpu) != r->cpus)
		return (cores > r->cores ? cores - r->cores : 0) / (step / tpc);
	for (uint32_t b = 0; b + step <= n->row->cpus; b += step)
		count += block_free(need, n, r, b, step);
	return count;
}

static uint32_t all_cpus_free(const struct sch_need *need, const struct sch_node *n, const struct sch_room *r)
{
	uint32_t tpc = n->tpc, end = cpus_given(need, n), cores = end / tpc, step = sch__step_of(need, n);
	uint32_t free = cores > r->cores ? cores - r->cores : 0;
	if (!need->by_core && !need->by_socket)
		return end > r->cpus ? end - r->cpus : 0;
	if (need->by_socket)
		free = sockets_free(need, n, r, step) * (step / tpc);
	return free * cpus_per_core(need, n);
}

/* CPUs that a job could use of what is free, as far as its partition lets it. */
static uint32_t cpus_free(const struct sch_need *need, const struct sch_node *n, const struct sch_room *r)
{
	uint32_t free = all_cpus_free(need, n, r), step = sch__step_of(need, n), tpc = n->tpc;
	uint32_t cap = sch__cpu_cap(need, n, 0);
	if (cap == UINT32_MAX)
		return free;
	if (need->charges_threads)
		cap -= cap % cpus_per_core(need, n);
	else if (need->by_core || need->by_socket)
		cap = cap / step * (step / tpc) * cpus_per_core(need, n);
	return free < cap ? free : cap;
}

static bool asked(const struct sch_ask *ask, const Mu__GresHave *have)
{
	return sch__same(have->name, sch__text(ask->name)) &&
	       (!ask->type || sch__same(have->type, ask->type->text));
}

/* Units of what ASK names that are free, beyond what TAKEN (may be NULL) has of each entry already. */
static uint64_t gres_free(const struct sch_ask *ask, const struct sch_node *n, const struct sch_room *r,
			  const uint64_t *taken)
{
	uint64_t sum = 0;
	for (size_t g = 0; g < n->row->n_gres; g++) {
		uint64_t used = r->gres[g].count + (taken ? taken[g] : 0), have = n->row->gres[g]->count;
		if (asked(ask, n->row->gres[g]) && have > used)
			sum += have - used;
	}
	return sum;
}

static bool gres_fits(const struct sch_need *need, const struct sch_node *n, const struct sch_room *r)
{
	for (uint32_t i = 0; i < need->shape->ask_count; i++)
		if (gres_free(&need->shape->ask[i], n, r, NULL) < need->shape->ask[i].count)
			return false;
	return true;
}

/* Of CPUS that are allocated, those that its tasks may use, and which count for its memory. */
static uint64_t usable_cpus(const struct sch_need *need, const struct sch_node *n, uint64_t cpus)
{
	return sch__need_since(need, SCH_LEVEL_ALLOCATIONS) ? cpus * cpus_per_core(need, n) / n->tpc : cpus;
}

/* The request for GPUs by socket; NULL if there is none or it does not apply to N. */
static const struct sch_ask *socket_ask(const struct sch_need *need, const struct sch_node *n)
{
	for (uint32_t i = 0; need->socket_gpus && sch__has_sockets(n) && i < need->shape->ask_count; i++)
		if (is_gpu(&need->shape->ask[i]))
			return &need->shape->ask[i];
	return NULL;
}

/* With --gpus-per-socket: the sockets that TASKS fill, and at least --sockets-per-node. */
static uint32_t sockets_used(const struct sch_need *need, const struct sch_node *n, uint32_t tasks)
{
	const struct sch_shape *s = need->shape;
	uint64_t cpus = (uint64_t)(s->overcommit ? 1 : tasks) * need->cpus_per_task;
	uint64_t each = usable_cpus(need, n, sch__socket_cpus(n)), count = (cpus + each - 1) / each;
	return count < s->sockets ? s->sockets : count > n->row->sockets ? n->row->sockets : (uint32_t)count;
}

/* GPUs that the request gives PICK's node. */
static uint64_t gpus_on(const struct sch_need *need, const struct sch_pick *pick)
{
	if (socket_ask(need, pick->node))
		return (uint64_t)need->socket_gpus * sockets_used(need, pick->node, pick->tasks);
	return need->node_gpus	 ? need->node_gpus
	       : need->task_gpus ? (uint64_t)need->task_gpus * pick->tasks
				 : pick->gpus;
}

static uint64_t all_gpus(const struct sch_node *n)
{
	uint64_t count = 0;
	for (size_t g = 0; g < n->row->n_gres; g++)
		count += sch__same(n->row->gres[g]->name, "gpu") ? n->row->gres[g]->count : 0;
	return count;
}

/* An exclusive job has all GPUs of N, and the memory for each. A default gives no more than the node has. */
static uint64_t exclusive_gpu_mem(const struct sch_need *need, const struct sch_node *n)
{
	uint64_t mib = all_gpus(n) * need->mem_mib;
	return need->shape->mem_kind == SCH_MEM_NONE && mib > mem_end(n) ? mem_end(n) : mib;
}

/* CPUs that one task brings, with those of its GPUs. */
static uint32_t task_cpus(const struct sch_need *need, const struct sch_node *n)
{
	uint32_t own = cpus_of_task(need, n);
	uint64_t more = need->node_gpus ? 0 : (uint64_t)need->task_gpus * need->cpus_per_gpu;
	return more > own ? (uint32_t)(more < SCH_CPUS_PER_NODE ? more : SCH_CPUS_PER_NODE) : own;
}

static uint32_t gres_tasks(const struct sch_need *need, const struct sch_node *n, const struct sch_room *r,
			   uint32_t tasks)
{
	for (uint32_t i = 0; i < need->shape->task_ask_count; i++) {
		const struct sch_ask *ask = &need->shape->task_ask[i];
		uint64_t free = is_gpu(ask) && need->node_gpus ? need->node_gpus : gres_free(ask, n, r, NULL);
		uint64_t fit = ask->count ? free / ask->count : tasks;
		tasks = fit < tasks ? (uint32_t)fit : tasks;
	}
	return tasks;
}

/* --ntasks-per-socket decides where on N its tasks go. */
static bool spreads_tasks(const struct sch_need *need, const struct sch_node *n)
{
	const struct sch_shape *s = need->shape;
	return s->tasks_per_socket && need->cyclic && !s->overcommit && !need->socket_gpus && sch__has_sockets(n) &&
	       need->cpus_per_task <= usable_cpus(need, n, sch__socket_cpus(n));
}

/* Of TASKS those that stay where there is memory for CPUS: it goes with CPUs that no task uses as well. */
static uint64_t mem_tasks(const struct sch_need *need, const struct sch_node *n, uint64_t cpus,
			  uint64_t tasks)
{
	uint64_t cores = cpus / cpus_per_core(need, n);
	if (need->takes_all && need->by_core)
		return cores >= cpus_given(need, n) / n->tpc ? UINT64_MAX : 0;
	if (cpus < min_cpus(need, n))
		return 0;
	if (spreads_tasks(need, n) && need->by_core && tasks / need->shape->tasks_per_socket >= cores)
		tasks = cores * need->shape->tasks_per_socket;
	bool bound = need->tasks_per_core && (need->by_core || need->by_socket);
	return bound && tasks / need->tasks_per_core >= cores ? cores * need->tasks_per_core : tasks;
}

/* The memory of R that the job may have. */
static uint64_t mem_left(const struct sch_need *need, const struct sch_node *n, const struct sch_room *r)
{
	uint64_t left = mem_end(n) - MU_MIN(need->memory ? r->mem_mib : 0, mem_end(n));
	return need->max_mem_node ? MU_MIN(left, need->max_mem_node) : left;
}

/* Lowers what *RET could have to what memory allows. */
static void mem_fits(const struct sch_need *need, const struct sch_node *n, const struct sch_room *r,
		     struct sch_pick *ret)
{
	uint64_t end = mem_end(n), used = need->memory ? r->mem_mib : 0, left = mem_left(need, n, r);
	uint64_t tasks = UINT64_MAX, gpus = UINT64_MAX, mib = need->mem_mib;
	if (need->mem_kind == SCH_MEM_NONE || n->row->real_memory_mib == 0)
		return;
	if (used > end) {
		tasks = 0;
	} else if (need->mem_kind == SCH_MEM_NODE) {
		bool may_have_all = used == 0 && (!need->max_mem_node || end <= need->max_mem_node);
		tasks = (mib ? mib <= left : may_have_all) ? tasks : 0;
	} else if (need->mem_kind == SCH_MEM_GPU && sch__need_since(need, SCH_LEVEL_ALLOCATIONS) &&
		   need->takes_all) {
		tasks = exclusive_gpu_mem(need, n) <= left ? tasks : 0;
	} else if (need->mem_kind == SCH_MEM_GPU && mib) {
		gpus = left / mib;
		if (need->node_gpus)
			tasks = gpus >= need->node_gpus ? tasks : 0;
		else if (need->task_gpus)
			tasks = gpus / need->task_gpus;
	} else if (need->mem_kind == SCH_MEM_CPU && mib) {
		uint64_t cpus = left / mib;
		if (sch__need_since(need, SCH_LEVEL_ALLOCATIONS))
			cpus = cpus / cpus_per_core(need, n) * n->tpc + (need->by_core ? 0 : cpus % n->tpc);
		if (need->by_core || need->by_socket)
			cpus = cpus / sch__step_of(need, n) * (sch__step_of(need, n) / n->tpc) *
			       cpus_per_core(need, n);
		tasks = need->takes_all ? (cpus >= cpus_given(need, n) ? tasks : 0) : cpus / task_cpus(need, n);
		if (need->shape->overcommit && tasks)
			tasks = UINT64_MAX;
		tasks = mem_tasks(need, n, cpus, tasks);
		if (need->cpus_per_gpu && !need->takes_all)
			gpus = cpus / cpus_of_gpu(need, n);
		if (need->node_gpus > gpus)
			tasks = 0;
	}
	ret->tasks = tasks < ret->tasks ? (uint32_t)tasks : ret->tasks;
	ret->gpus = gpus < ret->gpus ? (uint32_t)gpus : ret->gpus;
}

/* ---- which CPUs, which devices ---- */

/* With enforce-binding, a device is of use only while a CPU near it is free. */
static bool needs_cpus_at_devices(const struct sch_need *need)
{
	return need->near && !need->shape->anywhere && !need->takes_all &&
	       sch__need_since(need, SCH_LEVEL_NEAR_SOCKETS);
}

/* Where whole sockets are allocated, such a job holds that of each of its devices. */
static bool holds_device_sockets(const struct sch_need *need)
{
	return need->by_socket && needs_cpus_at_devices(need);
}

/* How many steps of CPUs: see sch__step_of. */
static uint64_t units_of(const struct sch_need *need, const struct sch_pick *pick)
{
	const struct sch_shape *s = need->shape;
	uint32_t tasks = pick->tasks, step = sch__step_of(need, pick->node), tpc = pick->node->tpc;
	uint64_t cpus = (uint64_t)(s->overcommit ? tasks > 0 : tasks) * cpus_of_task(need, pick->node);
	uint64_t gpu_cpus = gpus_on(need, pick) * cpus_of_gpu(need, pick->node);
	uint64_t least = least_cpus(need, pick->node), units = cpus < least ? least : cpus;
	units = units < gpu_cpus ? gpu_cpus : units;
	if (need->takes_all)
		return UINT64_MAX;
	if (!need->by_core && !need->by_socket)
		return units;
	units = (units + cpus_per_core(need, pick->node) - 1) / cpus_per_core(need, pick->node);
	if (need->tasks_per_core && units * need->tasks_per_core < tasks)
		units = (tasks + need->tasks_per_core - 1) / need->tasks_per_core;
	if (spreads_tasks(need, pick->node) && units * s->tasks_per_socket < tasks)
		units = (tasks + s->tasks_per_socket - 1) / s->tasks_per_socket;
	units = (units * tpc + step - 1) / step;
	if (!holds_device_sockets(need))
		return units;
	uint64_t gpu_sockets = sch__sockets_for_gpus(pick->node, gpus_on(need, pick));
	return MU_MAX(units, gpu_sockets);
}

/* CPUs near any free unit of the entry; none: the entry has no place. */
static void near_entry(const struct sch_node *n, const struct sch_room *r, size_t entry, struct mu_bits *ret)
{
	const Mu__GresHave *have = n->row->gres[entry];
	bool units = have->count <= SCH_CPUS_PER_NODE;
	for (uint32_t u = 0; units && u < have->count; u++)
		if (!mu_bits_test(&r->gres[entry].used, u))
			sch__near_cpus(n, sch__unit_cores(have, u), ret);
	if (!units)
		sch__near_cpus(n, have->cores, ret);
}

/* CPUs near the devices in ROW; the whole node where none has a place. */
static void near_cpus(const struct sch_node *n, const Mu__AllocNode *row, struct mu_bits *ret)
{
	for (size_t i = 0; i < row->n_gres; i++) {
		uint32_t entry = sch__gres_entry(n, row->gres[i]);
		const Mu__GresHave *have = entry != UINT32_MAX ? n->row->gres[entry] : NULL;
		for (size_t k = 0; k < row->gres[i]->n_share; k++) {
			const struct sch_shared_gpu *gpu = &n->sharing->gpu[row->gres[i]->share[k]->gpu];
			sch__near_cpus(n, sch__unit_cores(n->row->gres[gpu->entry], gpu->unit), ret);
		}
		if (!have || row->gres[i]->n_share)
			continue;
		for (size_t k = 0; k < row->gres[i]->n_index; k++)
			sch__near_cpus(n, sch__unit_cores(have, row->gres[i]->index[k] - have->first_index),
				       ret);
		if (!row->gres[i]->n_index)
			sch__near_cpus(n, have->cores, ret);
	}
}

/* One search for CPUs: in steps, see sch__step_of. */
struct cpu_search {
	const struct sch_need *need;
	const struct sch_node *node;
	const struct sch_room *room;
	const struct mu_bits *among; /* a step must have one of these CPUs; NULL: all */
	uint32_t step, load;	     /* LOAD: jobs like it that may have them already */
	struct mu_bits *taken;
	bool by_single_steps; /* sockets take turns within a task, too */
	bool fill_sockets;    /* a socket gives as many whole tasks as it can in its turn */
};

/* Finds up to WANTED steps from CPU FROM to END, and with TAKE takes them. Returns how many. */
static uint64_t find_steps(const struct cpu_search *c, uint32_t from, uint32_t end, uint64_t wanted, bool take)
{
	uint64_t found = 0;
	for (uint32_t b = from; b + c->step <= end && found < wanted; b += c->step) {
		if ((c->among && mu_bits_next(c->among, b) >= b + c->step) || mu_bits_test(c->taken, b) ||
		    !block_free(c->need, c->node, c->room, b, c->step) ||
		    sch__share_load(c->need, c->room, b, c->step) > c->load)
			continue;
		for (uint32_t t = 0; take && t < c->step; t++)
			mu_bits_set(c->taken, b + t);
		found++;
	}
	return found;
}

/* The CPUs of one task from each socket in turn, as long as a socket has that many. Returns how many of UNITS
 * are left to find. */
static uint64_t take_in_turn(const struct cpu_search *c, uint64_t units)
{
	uint32_t width = sch__socket_cpus(c->node), usable = (uint32_t)usable_cpus(c->need, c->node, c->step);
	uint64_t each = (c->need->cpus_per_task + usable - 1) / usable;
	if (c->by_single_steps)
		each = 1;
	for (uint64_t before = 0; units && units != before;) {
		before = units;
		for (uint32_t from = 0; from < c->node->row->cpus && units; from += width) {
			uint64_t wanted = each < units && !c->fill_sockets ? each : units;
			uint64_t found = find_steps(c, from, from + width, wanted, false);
			units -= find_steps(c, from, from + width, found == wanted ? found : found / each * each, true);
		}
	}
	return units;
}

/* Up to UNITS more of those that no more than LOAD jobs like it have. Returns how many are left to find. */
static uint64_t cut_loaded(const struct sch_need *need, const struct sch_pick *pick, const struct sch_room *r,
			   const struct mu_bits *near, uint32_t load, uint64_t units, struct mu_bits *ret)
{
	const struct sch_node *n = pick->node;
	struct cpu_search c = {
	    .need = need, .node = n, .room = r, .step = sch__step_of(need, n), .load = load, .taken = ret};
	c.fill_sockets = need->cpus_per_task > 1 && !gpus_on(need, pick) && !need->shape->socket_spread &&
			 !need->shape->tasks_per_socket;
	bool first = mu_bits_next(near, 0) != UINT32_MAX && !need->shape->anywhere &&
		     (need->near || !spreads_tasks(need, n));
	for (int pass = first ? 0 : 1; pass < (first && need->near && !need->takes_all ? 1 : 2); pass++) {
		c.among = pass ? NULL : near;
		/* A job gets equally many cores at each socket that has some of its GPUs. */
		c.by_single_steps = need->shape->socket_spread == MU_SPREAD_FCYCLIC || c.among ||
				    (spreads_tasks(need, n) && pick->tasks % n->row->sockets == 0);
		if (units > 1 && need->cyclic && sch__has_sockets(n))
			units = take_in_turn(&c, units);
		units -= find_steps(&c, 0, n->row->cpus, units, true);
	}
	return units;
}

/* Adds to TAKEN a free socket for each device in ROW that has none near it yet. Returns how many. */
static uint64_t take_device_sockets(const struct sch_need *need, const struct sch_node *n,
				    const struct sch_room *r, const Mu__AllocNode *row, struct mu_bits *taken)
{
	struct cpu_search c = {.need = need,
			       .node = n,
			       .room = r,
			       .step = sch__step_of(need, n),
			       .load = UINT32_MAX,
			       .taken = taken};
	uint64_t count = 0;
	for (size_t i = 0; i < row->n_gres; i++) {
		const Mu__GresGot *got = row->gres[i];
		uint32_t entry = sch__gres_entry(n, got);
		if (entry == UINT32_MAX || got->n_share)
			continue;
		const Mu__GresHave *have = n->row->gres[entry];
		for (size_t k = 0; k < got->n_index; k++) {
			MU_CLEANUP(mu_bits_free) struct mu_bits near = {0};
			sch__near_cpus(n, sch__unit_cores(have, got->index[k] - have->first_index), &near);
			c.among = &near;
			if (!mu_bits_intersects(&near, taken))
				count += find_steps(&c, 0, n->row->cpus, 1, true);
		}
	}
	return count;
}

/* RET may have some of them already. */
static void cut_cpus(const struct sch_need *need, const struct sch_pick *pick, const struct sch_room *r,
		     const struct mu_bits *near, struct mu_bits *ret)
{
	const struct sch_stack *s =
	    need->share > 1 && r->stack ? sch__stack_of(r, need->part->row->conf->name) : NULL;
	uint64_t units = units_of(need, pick), each = usable_cpus(need, pick->node, sch__step_of(need, pick->node));
	if (pick->optional_cpus && units * each < pick->optional_cpus)
		units = (pick->optional_cpus + each - 1) / each;
	units -= MU_MIN(units, mu_bits_count(ret) / sch__step_of(need, pick->node));
	for (uint32_t load = 0; load <= (s ? s->levels : 0) && units; load++)
		units = cut_loaded(need, pick, r, near, load, units, ret);
}

static Mu__GresGot *cut_entry(const struct sch_node *n, const struct sch_room *r, size_t entry,
			      uint64_t count, uint64_t cpus, struct mu_arena *arena)
{
	const Mu__GresHave *have = n->row->gres[entry];
	Mu__GresGot *got = mu_arena_alloc(arena, sizeof(*got));
	mu__gres_got__init(got);
	got->name = have->name;
	got->type = have->type;
	SCH_SET(got, count, count);
	if (!have->n_file && have->first_index + have->count > SCH_CPUS_PER_NODE)
		return got; /* A bare counter without units. */
	got->index = mu_arena_alloc(arena, count * sizeof(got->index[0]));
	if (sch__units_choose(n, r, (uint32_t)entry, count, cpus, got->index)) {
		got->n_index = count;
		return got;
	}
	for (uint32_t u = 0; u < have->count && got->n_index < count; u++)
		if (!mu_bits_test(&r->gres[entry].used, u))
			got->index[got->n_index++] = have->first_index + u;
	return got;
}

/* The free steps of CPUs (see sch__step_of) that have one of the CPUs in NEAR. */
static uint32_t free_steps_near(const struct sch_need *need, const struct sch_node *n, const struct sch_room *r,
				const struct mu_bits *near)
{
	uint32_t step = sch__step_of(need, n), count = 0;
	uint32_t tested_cpus = sch__need_since(need, SCH_LEVEL_NEAR_SOCKETS) ? step : 1;
	for (uint32_t b = 0; b + step <= n->row->cpus; b += step)
		count += mu_bits_next(near, b) < b + tested_cpus && block_free(need, n, r, b, step);
	return count;
}

/* How many of the CPUs in NEAR a job could use; where there are none, all. */
static uint32_t cpus_near(const struct sch_need *need, const struct sch_node *n, const struct sch_room *r,
			  const struct mu_bits *near)
{
	uint32_t step = sch__step_of(need, n), tpc = n->tpc;
	if (mu_bits_next(near, 0) == UINT32_MAX)
		return UINT32_MAX;
	uint32_t blocks = free_steps_near(need, n, r, near);
	return need->by_core || need->by_socket ? blocks * (step / tpc) * cpus_per_core(need, n) : blocks;
}

/* With enforce-binding: all COUNT units of one entry, the one with the most free CPUs near it. */
static bool share_near(const struct sch_need *need, const struct sch_ask *ask, uint64_t count,
		       const struct sch_node *n, const struct sch_room *r, uint64_t *taken)
{
	size_t best = n->row->n_gres;
	uint32_t most = 0;
	for (size_t g = 0; g < n->row->n_gres; g++) {
		uint64_t have = n->row->gres[g]->count, used = r->gres[g].count + taken[g];
		struct mu_bits near = {0};
		if (!asked(ask, n->row->gres[g]) || have < used + count)
			continue;
		near_entry(n, r, g, &near);
		uint32_t cpus = cpus_near(need, n, r, &near);
		mu_bits_free(&near);
		if (best == n->row->n_gres || cpus > most) {
			best = g;
			most = cpus;
		}
	}
	if (best == n->row->n_gres)
		return false;
	taken[best] += count;
	return true;
}

static void share_one(const struct sch_need *need, const struct sch_ask *ask, uint64_t count,
		      const struct sch_node *n, const struct sch_room *r, uint64_t *taken)
{
	if (need->near && count && share_near(need, ask, count, n, r, taken))
		return;
	for (size_t g = 0; g < n->row->n_gres && count; g++) {
		uint64_t have = n->row->gres[g]->count, used = r->gres[g].count + taken[g];
		uint64_t free = have > used ? have - used : 0, take = free < count ? free : count;
		if (!asked(ask, n->row->gres[g]))
			continue;
		taken[g] += take;
		count -= take;
	}
}

/* With --gpus-per-socket: the indexes of the GPUs that PICK gets, if their sockets are known, and the CPUs of
 * its sockets. */
static void choose_sockets(const struct sch_need *need, const struct sch_pick *pick, const struct sch_room *r,
			   struct mu_bits *ret_gpus, struct mu_bits *ret_cpus)
{
	const struct sch_ask *ask = socket_ask(need, pick->node);
	struct sch_sockets sockets;
	if (!ask)
		return;
	uint32_t count = sockets_used(need, pick->node, pick->tasks);
	sch__sockets_free(pick->node, r, ask, need->socket_gpus, &sockets);
	if (ret_gpus && sockets.located && sockets.usable >= count)
		sch__sockets_gpus(&sockets, pick->node, r, ask, need->socket_gpus, count, ret_gpus);
	for (uint32_t i = 0; ret_cpus && i < count && i < sockets.usable; i++)
		for (uint32_t cpu = 0; cpu < sockets.width; cpu++)
			mu_bits_set(ret_cpus, sockets.order[i] * sockets.width + cpu);
}

/* Those of GPUS that belong to HAVE; stored in RET_INDEX unless that is NULL. */
static uint32_t gpus_of_entry(const Mu__GresHave *have, const struct mu_bits *gpus, uint32_t *ret_index)
{
	uint32_t count = 0;
	for (uint32_t i = mu_bits_next(gpus, have->first_index);
	     i != UINT32_MAX && i - have->first_index < have->count && sch__same(have->name, "gpu");
	     i = mu_bits_next(gpus, i + 1), count++)
		if (ret_index)
			ret_index[count] = i;
	return count;
}

static void share_socket_gpus(const struct sch_need *need, const struct sch_pick *pick,
			      const struct sch_room *r, uint64_t *taken)
{
	const struct sch_node *n = pick->node;
	struct mu_bits gpus = {0};
	choose_sockets(need, pick, r, &gpus, NULL);
	for (size_t g = 0; g < n->row->n_gres; g++)
		taken[g] += gpus_of_entry(n->row->gres[g], &gpus, NULL);
	if (mu_bits_next(&gpus, 0) == UINT32_MAX)
		share_one(need, socket_ask(need, n), gpus_on(need, pick), n, r, taken);
	mu_bits_free(&gpus);
}

/* How many units of each entry of the node, and if it needs shares of GPUs, how many on each GPU. */
static void share_gres(const struct sch_need *need, const struct sch_pick *pick, const struct sch_room *r,
		       uint64_t *taken, uint32_t *by_gpu)
{
	const struct sch_shape *s = need->shape;
	const struct sch_node *n = pick->node;
	struct sch_ask whole = {.name = s->gpu_name, .type = s->job_gpu_type};
	for (uint32_t i = 0; i < s->ask_count; i++)
		if (&s->ask[i] == socket_ask(need, n))
			share_socket_gpus(need, pick, r, taken);
		else
			share_one(need, &s->ask[i], s->ask[i].count, n, r, taken);
	for (uint32_t i = 0; i < s->task_ask_count; i++)
		if (!is_gpu(&s->task_ask[i]) || !need->node_gpus)
			share_one(need, &s->task_ask[i], s->task_ask[i].count * pick->tasks, n, r, taken);
	for (uint32_t i = 0; i < s->gpu_type_count; i++)
		share_one(need, &s->gpu_type[i], sch__pick_type_gpus(pick, i), n, r, taken);
	if (s->job_gpus && !s->gpu_type_count)
		share_one(need, &whole, pick->gpus, n, r, taken);
	for (uint32_t i = 0; i < s->total_count; i++)
		share_one(need, &s->total[i], pick->total[i], n, r, taken);
	for (size_t g = 0; need->takes_all && g < n->row->n_gres; g++)
		taken[g] = need->gpu_shares.enforced && sch__is_gpu_share(n, (uint32_t)g)
			       ? 0
			       : n->row->gres[g]->count - sch__drained_of_entry(n, g);
	if (sch__needs_shares(need, n))
		sch__shares_choose(need, pick, r, taken, by_gpu);
	/* A no_consume resource selects nodes, and no job holds any of it. */
	for (size_t g = 0; g < n->row->n_gres; g++)
		if (taken[g] && mu_gres_is_no_consume(n->row->conf, n->row->gres[g]->name))
			taken[g] = 0;
}

static void cut_gres(const struct sch_need *need, const struct sch_pick *pick, const struct sch_room *r,
		     Mu__AllocNode *row, struct mu_arena *arena)
{
	const struct sch_node *n = pick->node;
	uint64_t taken[SCH_GRES_PER_NODE] = {0};
	uint64_t units = units_of(need, pick), step = sch__step_of(need, n);
	uint64_t cpus = units < SCH_CPUS_PER_NODE ? units * step : SCH_CPUS_PER_NODE;
	uint32_t by_gpu[SCH_SHARED_GPUS_MAX];
	share_gres(need, pick, r, taken, by_gpu);
	row->gres = mu_arena_alloc(arena, (n->row->n_gres + 1) * sizeof(row->gres[0]));
	struct mu_bits by_socket = {0};
	choose_sockets(need, pick, r, &by_socket, NULL);
	for (size_t g = 0; g < n->row->n_gres; g++) {
		if (!taken[g])
			continue;
		Mu__GresGot *got = row->gres[row->n_gres++] = cut_entry(n, r, g, taken[g], cpus, arena);
		if (sch__needs_shares(need, n) && sch__is_gpu_share(n, (uint32_t)g))
			sch__shares_record(n, (uint32_t)g, by_gpu, got, arena);
		if (gpus_of_entry(n->row->gres[g], &by_socket, NULL) == got->n_index)
			gpus_of_entry(n->row->gres[g], &by_socket, got->index);
	}
	mu_bits_free(&by_socket);
}

/* With enforce-binding: no more tasks than the CPUs near the devices that they would get can take. Where only
 * numbers are known, as on the line, they stand. */
static void keep_near(const struct sch_need *need, const struct sch_room *r, struct sch_pick *p)
{
	const struct sch_node *n = p->node;
	bool known = mu_bits_count(&r->cpu) == r->cpus && !need->takes_all;
	for (uint32_t round = 0; known && p->tasks && round < SCH_GRES_PER_NODE; round++) {
		struct mu_arena own = {0};
		Mu__AllocNode row = MU__ALLOC_NODE__INIT;
		struct mu_bits near = {0};
		uint64_t units = units_of(need, p);
		cut_gres(need, p, r, &row, &own);
		near_cpus(n, &row, &near);
		bool any = mu_bits_next(&near, 0) != UINT32_MAX;
		uint64_t blocks = any ? free_steps_near(need, n, r, &near) : 0;
		mu_bits_free(&near);
		mu_arena_free(&own);
		if (!any || blocks >= units)
			return;
		p->tasks = (uint32_t)(p->tasks * blocks / units);
	}
	if (known)
		p->tasks = 0; /* Not settled: nothing is promised. */
}

/* Whether R has the CPUs and the memory that come with the sockets of P's devices. */
static bool affords_device_sockets(const struct sch_need *need, const struct sch_room *r,
				   const struct sch_pick *p)
{
	const struct sch_node *n = p->node;
	uint64_t sockets = sch__sockets_for_gpus(n, gpus_on(need, p));
	if (mu_bits_count(&r->cpu) == r->cpus) {
		MU_CLEANUP(mu_arena_free) struct mu_arena own = {0};
		MU_CLEANUP(mu_bits_free) struct mu_bits taken = {0};
		Mu__AllocNode row = MU__ALLOC_NODE__INIT;
		cut_gres(need, p, r, &row, &own);
		uint64_t actual = take_device_sockets(need, n, r, &row, &taken);
		sockets = MU_MAX(sockets, actual);
	}
	uint32_t cpus = (uint32_t)sockets * sch__step_of(need, n);
	bool counts_memory = need->mem_kind == SCH_MEM_CPU && n->row->real_memory_mib;
	if (counts_memory && sch__use_mem(need, p, cpus) > mem_left(need, n, r))
		return false;
	return cpus / n->tpc * cpus_per_core(need, n) <= cpus_free(need, n, r);
}

/* No more GPUs than those whose sockets the job can have. */
static void keep_device_sockets(const struct sch_need *need, const struct sch_room *r, struct sch_pick *p)
{
	while (p->tasks && !affords_device_sockets(need, r, p)) {
		if (p->gpus > 1 && !need->shape->gpu_type_count)
			p->gpus--;
		else if (need->task_gpus && !need->node_gpus)
			p->tasks--;
		else
			p->tasks = 0;
	}
}

/* R without the devices that have no free CPU near them. The result may be a copy in *OWN, which the caller
 * zeroes, and frees with sch__room_free. Where only numbers are known, as on the line, all devices stay. */
static const struct sch_room *hide_far_devices(const struct sch_need *need, const struct sch_node *n,
					       const struct sch_room *r, struct sch_room *own)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits free_cpus = {0};
	if (!needs_cpus_at_devices(need) || sch__needs_shares(need, n) || mu_bits_count(&r->cpu) != r->cpus)
		return r;
	struct cpu_search c = {.need = need,
			       .node = n,
			       .room = r,
			       .step = sch__step_of(need, n),
			       .load = UINT32_MAX,
			       .taken = &free_cpus};
	find_steps(&c, 0, n->row->cpus, UINT64_MAX, true);
	sch__room_copy(own, r, n);
	sch__take_far_devices(n, &free_cpus, own);
	return own;
}

uint64_t sch__use_mem(const struct sch_need *need, const struct sch_pick *pick, uint32_t cpus)
{
	if (need->mem_kind == SCH_MEM_NODE)
		return need->mem_mib ? need->mem_mib : mem_end(pick->node);
	if (need->mem_kind == SCH_MEM_GPU)
		return sch__need_since(need, SCH_LEVEL_ALLOCATIONS) && need->takes_all
			   ? exclusive_gpu_mem(need, pick->node)
			   : need->mem_mib * gpus_on(need, pick);
	return need->mem_kind == SCH_MEM_CPU ? need->mem_mib * usable_cpus(need, pick->node, cpus) : 0;
}

uint32_t sch__use_cpus(const struct sch_need *need, const struct sch_pick *pick)
{
	const struct sch_node *n = pick->node;
	uint32_t step = sch__step_of(need, n), end = cpus_given(need, n) / step * step;
	uint64_t units = units_of(need, pick);
	return units < end / step ? (uint32_t)units * step : end;
}

uint32_t sch__use_most(const struct sch_need *need, struct sch_node *n)
{
	const struct sch_shape *s = need->shape;
	uint32_t others = s->nodes_min ? s->nodes_min - 1 : 0; /* Each has a task, too. */
	struct sch_pick pick = {.node = n, .gpus = s->job_gpus};
	pick.tasks = s->ntasks > others ? s->ntasks - others : 1;
	if (s->grows)
		pick.tasks = s->tasks_per_node ? s->tasks_per_node : 1;
	return sch__use_cpus(need, &pick);
}

/* Whether R has the GPUs or shares of PICK. */
static bool gpus_suffice(const struct sch_need *need, const struct sch_pick *pick, const struct sch_room *r)
{
	const struct sch_node *n = pick->node;
	struct sch_ask whole = {.name = need->shape->gpu_name, .type = need->shape->job_gpu_type};
	if (sch__needs_shares(need, n))
		return sch__shares_tasks(need, n, r, pick->tasks) == pick->tasks;
	return gres_fits(need, n, r) && gres_tasks(need, n, r, pick->tasks) == pick->tasks &&
	       (!pick->gpus || gres_free(&whole, n, r, NULL) >= pick->gpus);
}

void sch__use(const struct sch_need *need, const struct sch_pick *pick, const struct sch_room *r,
	      struct mu_arena *arena, struct sch_use *ret)
{
	const struct sch_node *n = pick->node;
	uint32_t tpc = n->tpc;
	ret->cpus = sch__use_cpus(need, pick);
	ret->cores = (ret->cpus + tpc - 1) / tpc;
	ret->mem_mib = sch__use_mem(need, pick, ret->cpus);
	ret->exclusive = need->exclusive;
	ret->share = need->share_full > 1 ? need->part->row->conf->name : NULL;
	ret->gres = mu_arena_alloc(arena, (n->row->n_gres + 1) * sizeof(ret->gres[0]));
	struct sch_gpu_view view;
	uint32_t by_gpu[SCH_SHARED_GPUS_MAX];
	struct sch_room planned;
	if (pick->gpu_set && r->load && !need->shape->gpu_type_count) {
		sch__keep_to_gpu_set(pick, r, arena, &planned);
		r = gpus_suffice(need, pick, sch__gpu_view(need, n, &planned, &view)) ? &planned : r;
	}
	r = sch__gpu_view(need, n, r, &view);
	share_gres(need, pick, r, ret->gres, by_gpu);
	if (n->sharing && need->gpu_shares.enforced)
		ret->load = sch__planned_load(n, r, ret->gres, sch__needs_shares(need, n) ? by_gpu : NULL, arena);
}

static Mu__AllocNode *cut(const struct sch_need *need, const struct sch_pick *pick, const struct sch_room *r,
			  struct mu_arena *arena)
{
	Mu__AllocNode *row = mu_arena_alloc(arena, sizeof(*row));
	struct mu_bits cpu = {0}, near = {0};
	struct sch_room own = {0};
	mu__alloc_node__init(row);
	row->node = pick->node->row->name;
	cut_gres(need, pick, hide_far_devices(need, pick->node, r, &own), row, arena);
	sch__room_free(&own, pick->node);
	near_cpus(pick->node, row, &near);
	if (mu_bits_next(&near, 0) == UINT32_MAX)
		choose_sockets(need, pick, r, NULL, &near);
	if (holds_device_sockets(need))
		take_device_sockets(need, pick->node, r, row, &cpu);
	cut_cpus(need, pick, r, &near, &cpu);
	row->cpu_list = sch__index_list(&cpu, arena);
	SCH_SET(row, cpus, mu_bits_count(&cpu));
	if (need->charges_threads && !need->takes_all)
		SCH_SET(row, idle_cpus, row->cpus - (uint32_t)usable_cpus(need, pick->node, row->cpus));
	SCH_SET(row, tasks, pick->tasks);
	SCH_SET(row, mem_mib, sch__use_mem(need, pick, row->cpus));
	if (need->share_full > 1)
		row->share = need->part->row->conf->name;
	mu_bits_free(&cpu);
	mu_bits_free(&near);
	return row;
}

Mu__AllocNode *sch__cut(const struct sch_need *need, const struct sch_pick *pick, const struct sch_room *r,
			struct mu_arena *arena)
{
	struct sch_room seen;
	struct sch_gpu_view view;
	r = sch__gpu_view(need, pick->node, r, &view);
	if (!sch__share_see(need, pick->node, r, &seen))
		return cut(need, pick, r, arena);
	Mu__AllocNode *row = cut(need, pick, &seen, arena);
	sch__share_unsee(&seen);
	return row;
}

/* ---- how much ---- */

static const struct sch_room *room_now(const struct sch_overlay *o, const struct sch_node *n)
{
	const struct sch_overlay *rooms = o->line ? o->line->rooms : o;
	return rooms->room[n->rank] ? rooms->room[n->rank] : &n->room;
}

/* Running jobs that are gone by then give back; plans only take, so that without them it is at least as much.
 */
static void taken_at(const struct sch_overlay *o, const struct sch_node *n, struct sch_room *ret)
{
	const struct sch_room *now = room_now(o, n);
	const struct sch_line_end *e = o->line && o->from_usec > o->line->now_usec ? o->line->ends[n->rank] : NULL;
	ret->cpus = now->cpus;
	ret->cores = now->cores;
	for (; sch__any_end_by(e, o->from_usec); e = e->next) {
		if (e->at_usec > o->from_usec || e->out)
			continue;
		ret->cpus -= e->use.cpus;
		ret->cores = ret->cores > e->use.cores ? ret->cores - e->use.cores : 0;
	}
}

bool sch__cpus_reach(const struct sch_need *need, const struct sch_overlay *o, const struct sch_node *n,
		     uint32_t tasks)
{
	struct sch_room taken = {0};
	if (need->by_socket || need->shape->overcommit || room_now(o, n)->stack)
		return true;
	taken_at(o, n, &taken);
	return all_cpus_free(need, n, &taken) / task_cpus(need, n) >= tasks;
}

/* Also where no job is there: suspended ones keep theirs. */
static bool devices_held(const struct sch_node *n, const struct sch_room *r)
{
	for (size_t g = 0; g < n->row->n_gres; g++)
		if (r->gres[g].count > sch__drained_of_entry(n, g))
			return true;
	return false;
}

/* --ntasks-per-gpu: no task without its GPU, and no GPU of the job's count without its tasks. */
static void pair_up(const struct sch_need *need, struct sch_pick *p)
{
	if (p->gpus > p->tasks / need->tasks_per_gpu)
		p->gpus = p->tasks / need->tasks_per_gpu;
	uint64_t most = gpus_on(need, p) * need->tasks_per_gpu;
	p->tasks = most < p->tasks ? (uint32_t)most : p->tasks;
}

/* The most sockets for whose GPUs there are CPUs and memory, with --gpus-per-socket. */
static uint32_t sockets_affordable(const struct sch_need *need, const struct sch_node *n,
				   const struct sch_room *r, uint64_t cpus)
{
	uint64_t used = need->memory ? r->mem_mib : 0, left = mem_end(n) > used ? mem_end(n) - used : 0;
	uint64_t gpus = UINT32_MAX;
	if (need->mem_kind == SCH_MEM_CPU && need->mem_mib && left / need->mem_mib < cpus)
		cpus = left / need->mem_mib / cpus_per_core(need, n) * cpus_per_core(need, n);
	if (need->mem_kind == SCH_MEM_GPU && need->mem_mib)
		gpus = left / need->mem_mib;
	if (need->cpus_per_gpu && cpus / need->cpus_per_gpu < gpus)
		gpus = cpus / need->cpus_per_gpu;
	return gpus / need->socket_gpus < SCH_SOCKETS_MAX ? (uint32_t)(gpus / need->socket_gpus) : SCH_SOCKETS_MAX;
}

/* Of TASKS those that --ntasks-per-socket and --gpus-per-socket leave. CPUS are free on the node. */
static uint32_t socket_tasks(const struct sch_need *need, const struct sch_node *n, const struct sch_room *r,
			     uint32_t cpus, uint32_t tasks)
{
	const struct sch_shape *s = need->shape;
	const struct sch_ask *ask = socket_ask(need, n);
	struct sch_sockets sockets;
	uint64_t fit = 0;
	if (!ask && !spreads_tasks(need, n))
		return tasks;
	sch__sockets_free(n, r, ask, ask ? need->socket_gpus : 0, &sockets);
	if (ask) {
		uint32_t free = sch__sockets_cpus(&sockets, s->sockets, sockets_affordable(need, n, r, cpus));
		fit = usable_cpus(need, n, free) / need->cpus_per_task;
		return fit < tasks && !(fit && s->overcommit) ? (uint32_t)fit : tasks;
	}
	for (uint32_t i = 0; i < sockets.count; i++) {
		uint64_t here = usable_cpus(need, n, sockets.cpus[i]) / need->cpus_per_task;
		fit += here < s->tasks_per_socket ? here : s->tasks_per_socket;
	}
	return fit < tasks ? (uint32_t)fit : tasks;
}

/* The free GPUs that count towards the job's total. If that has several types, P gets the number of each. */
static uint64_t job_gpus_free(const struct sch_shape *s, const struct sch_room *r, struct sch_pick *p)
{
	struct sch_ask any = {.name = s->gpu_name, .type = s->job_gpu_type};
	uint64_t sum = 0;
	if (!s->gpu_type_count)
		return gres_free(&any, p->node, r, NULL);
	for (uint32_t i = 0; i < s->gpu_type_count; i++) {
		uint64_t free = gres_free(&s->gpu_type[i], p->node, r, NULL), wanted = s->gpu_type[i].count;
		sum += sch__pick_set_type_gpus(p, i, free < wanted ? free : wanted);
	}
	return sum;
}

static struct sch_pick fit(const struct sch_need *need, struct sch_node *n, const struct sch_room *r)
{
	const struct sch_shape *s = need->shape;
	struct sch_pick p = {.node = n};
	if (r->exclusive || (need->exclusive && r->jobs) || (need->takes_all && devices_held(n, r)))
		return p;
	uint32_t cpus = cpus_free(need, n, r), end = cpus_given(need, n), each = task_cpus(need, n);
	p.idle = end > r->cpus ? end - r->cpus : 0;
	if (need->takes_all && !need->exclusive && r->cpus)
		return p; /* As many jobs as may share them have some of the CPUs. */
	if (need->needs_all_cpus && end > need->cpu_cap)
		return p;
	if (need->needs_all_cpus && s->by_partition && need->cpus_per_gpu && all_gpus(n) * need->cpus_per_gpu > end)
		return p; /* It gets all GPUs, and needs the CPUs of each. */
	if (cpus == 0 || cpus < MU_MAX(least_cpus(need, n), s->mincpus) || cpus < each || !gres_fits(need, n, r) ||
	    (uint64_t)need->node_gpus * cpus_of_gpu(need, n) > cpus)
		return p;
	uint32_t tasks = cpus / each;
	if (s->overcommit && tasks) /* A node gives the CPUs of one task, however many run there. */
		tasks = UINT32_MAX;
	if (s->tasks_per_node && tasks > s->tasks_per_node)
		tasks = s->tasks_per_node;
	uint32_t sockets = n->row->sockets ? n->row->sockets : 1;
	if (s->tasks_per_socket && tasks / sockets >= s->tasks_per_socket)
		tasks = s->tasks_per_socket * sockets;
	uint32_t cores = end / n->tpc, cores_free = cores > r->cores ? cores - r->cores : 0;
	if (need->tasks_per_core && tasks / need->tasks_per_core >= cores_free)
		tasks = need->tasks_per_core * cores_free;
	if (s->tasks_per_socket || need->socket_gpus)
		tasks = socket_tasks(need, n, r, cpus, tasks);
	p.tasks = s->task_ask_count ? gres_tasks(need, n, r, tasks) : tasks;
	if (sch__needs_shares(need, n))
		p.tasks = sch__shares_tasks(need, n, r, p.tasks);
	if (s->job_gpus) {
		uint64_t free = job_gpus_free(s, r, &p);
		uint32_t most = need->cpus_per_gpu ? cpus / cpus_of_gpu(need, n) : UINT32_MAX;
		p.gpus = free < most ? (uint32_t)free : most;
	}
	for (uint32_t i = 0; i < s->total_count; i++)
		p.total[i] = MU_MIN(gres_free(&s->total[i], n, r, NULL), s->total[i].count);
	if (s->total_count)
		p.tasks = sch__totals_tasks(need, &p);
	if (p.tasks)
		mem_fits(need, n, r, &p);
	if (need->near && p.gpus > s->job_gpus) /* CPUs near the others are of no use. */
		p.gpus = s->job_gpus;
	if (holds_device_sockets(need))
		keep_device_sockets(need, r, &p);
	if (need->near && p.tasks)
		keep_near(need, r, &p);
	if (need->tasks_per_gpu)
		pair_up(need, &p);
	if (!p.tasks || (s->job_gpus && !p.gpus))
		p.tasks = p.gpus = 0;
	return p;
}

static struct sch_pick fit_usable(const struct sch_need *need, struct sch_node *n, const struct sch_room *r)
{
	if (!need->near)
		return fit(need, n, r);
	struct sch_room own = {0};
	struct sch_pick p = fit(need, n, hide_far_devices(need, n, r, &own));
	sch__room_free(&own, n);
	return p;
}

struct sch_pick sch__fit(const struct sch_need *need, struct sch_node *n, const struct sch_room *r)
{
	struct sch_room seen;
	struct sch_gpu_view view;
	r = sch__gpu_view(need, n, r, &view);
	if (!sch__share_see(need, n, r, &seen))
		return fit_usable(need, n, r);
	struct sch_pick p = fit_usable(need, n, &seen);
	sch__share_unsee(&seen);
	return p;
}

uint64_t sch__use_gpus(const struct sch_need *need, const struct sch_pick *pick)
{
	return gpus_on(need, pick);
}

bool sch__node_serves(const struct sch_need *need, struct sch_node *n)
{
	const struct sch_shape *s = need->shape;
	struct sch_gres_room none[SCH_GRES_PER_NODE];
	struct sch_room empty = {.gres = none};
	if (n->row->base_state == NODE_FUTURE || n->row->n_gres > SCH_GRES_PER_NODE)
		return false;
	memset(none, 0, n->row->n_gres * sizeof(none[0]));
	if ((s->sockets && n->row->sockets < s->sockets) ||
	    (s->cores && n->row->cores_per_socket < s->cores) || (s->threads && n->tpc < s->threads) ||
	    (s->tmp_mib && n->row->tmp_disk_mib < s->tmp_mib))
		return false;
	bool is_preferred = s->prefer && sch__need_since(need, SCH_LEVEL_PREFER_REPLACES) &&
			    sch__features_match(s->prefer->text, n, SCH_ANY_CHOICE);
	if (s->features && !is_preferred && !sch__features_match(s->features->text, n, SCH_ANY_CHOICE))
		return false;
	uint32_t least = sch__need_since(need, SCH_LEVEL_ALLOCATIONS) && s->grows && s->tasks_per_node
			     ? s->tasks_per_node
			     : 1;
	return sch__fit(need, n, &empty).tasks >= least;
}

/* ---- overlays ---- */

void sch__overlay_init(struct sch_overlay *o, const struct sch_state *st, struct mu_arena *arena)
{
	*o = (struct sch_overlay){.st = st};
	o->room = mu_arena_alloc(arena, (st->node_count + 1) * sizeof(o->room[0]));
	o->used = mu_arena_alloc(arena, (st->node_count + 1) * sizeof(o->used[0]));
}

void sch__overlay_free(struct sch_overlay *o)
{
	for (uint32_t i = 0; i < o->used_count; i++)
		sch__room_free(o->room[o->used[i]], o->st->by_rank[o->used[i]]);
	o->used_count = 0;
}

const struct sch_room *sch__overlay_see(const struct sch_overlay *o, const struct sch_node *n)
{
	if (o->line)
		return sch__line_room(o, n);
	return o->room[n->rank] ? o->room[n->rank] : &n->room;
}

struct sch_room *sch__overlay_own(struct sch_overlay *o, const struct sch_node *n, struct mu_arena *arena)
{
	if (!o->room[n->rank]) {
		o->room[n->rank] = mu_arena_alloc(arena, sizeof(struct sch_room));
		sch__room_copy(o->room[n->rank], &n->room, n);
		o->used[o->used_count++] = n->rank;
	}
	return o->room[n->rank];
}
