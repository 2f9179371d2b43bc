/* sched/backfill/victim_list.c: see victim_list.h. */
#include "sched/backfill/victim_list.h"

#include <stdlib.h>

#include "sched/job/preempt.h"
#include "sched/policy/borrowing.h"
#include "sched/state/account.h"
#include "sched/state/het_lookup.h"
#include "sched/state/plan.h"
#include "sched/state/queue.h"
#include "sched/state/room.h"

/* A job without GPUs counts with its share of the node's GPUs, or on a node without any, with an eighth for each CPU. */
enum { GPU_SIZE = 1024, CPU_SIZE = GPU_SIZE / 8 };

/* ---- one candidate ---- */

/* How X's job gives way to JOB. A heterogeneous job gives way as a whole: every component that runs has to, and in the
 * way that all of them can. Returns the number of their nodes; 0 if it may not be preempted. */
static uint32_t find_way(const struct sch_cycle *c, const struct sch_job *job,
			 const struct sch_victim_list *list, struct sch_victim *x)
{
	const struct sch_state *st = c->st;
	uint32_t nodes = 0, rank = 0;
	int64_t last_end = 0;
	bool exempt = false;

	for (uint32_t k = 0; k < sch__het_size(x->job); k++) {
		const struct sch_job *m = k ? sch__het_part(st, x->job, k) : x->job;

		if (!m || !sch__lives(m))
			continue;
		enum sch_preempt_how how = sch__preempt_way(st, m, job, list->part, &rank);

		if (how == SCH_PREEMPT_OFF)
			return 0;
		int64_t grace = sch__preempt_grace_sec(st, m) * SCH_USEC, end = sch__line_end_usec(m);

		exempt = exempt || sch__preempt_exempt(st, m);
		x->how = how > x->how ? how : x->how;
		x->rank = rank > x->rank ? rank : x->rank;
		x->grace_usec = grace > x->grace_usec ? grace : x->grace_usec;
		last_end = end > last_end ? end : last_end;
		nodes += m->run->alloc_count;
	}
	x->gone_usec = c->now_usec + x->grace_usec;
	if (x->gone_usec > last_end)
		x->gone_usec = last_end;
	return exempt && x->how != SCH_PREEMPT_SUSPEND ? 0 : nodes;
}

static struct sch_amounts amounts_of(const struct sch_alloc *a)
{
	struct sch_amounts held = {.cpus = a->cpus, .mem_mib = (int64_t)a->mem_mib};

	for (uint32_t i = 0; i < a->got_count; i++)
		if (a->node->gpu_entries >> a->got[i].entry & 1)
			held.gpus += (int64_t)a->got[i].count;
	return held;
}

static uint64_t size_of(const struct sch_alloc *a)
{
	const struct sch_node *n = a->node;
	uint64_t gpus = (uint64_t)amounts_of(a).gpus;

	if (gpus)
		return gpus * GPU_SIZE;
	return n->gpus ? 1 + (uint64_t)a->cpus * n->gpus * GPU_SIZE / n->row->cpus
		       : (uint64_t)a->cpus * CPU_SIZE;
}

void sch__victim_list_add(struct sch_cycle *c, struct sch_victim_list *list, struct sch_victim *x,
			  uint32_t nodes)
{
	int64_t ran_usec = (x->not_before_usec ? x->not_before_usec : c->now_usec) - sch__run_since(x->job);

	if (x->not_before_usec && x->gone_usec < x->not_before_usec) /* It reaches its time limit first. */
		ran_usec = 0;
	x->held = mu_arena_reserve(c->arena, nodes * sizeof(x->held[0]));
	for (uint32_t k = 0; k < sch__het_size(x->job); k++) {
		struct sch_job *m = k ? sch__het_part(c->st, x->job, k) : x->job;

		for (uint32_t i = 0; m && m->state == JOB_RUNNING && i < m->run->alloc_count; i++) {
			struct sch_alloc *a = &m->run->alloc[i];

			if (a->released || a->lost)
				continue;
			x->held[x->held_count++] = (struct sch_held){m, a};
			x->size += size_of(a);
		}
	}
	/* Among jobs that have just started, the size still decides. */
	x->work = x->size * (uint64_t)(ran_usec > SCH_USEC ? ran_usec / SCH_USEC : 1);
	c->steps += x->held_count;
	list->v[list->count++] = *x;
}

void sch__victim_lift(struct sch_cycle *c, struct sch_victim *v, bool lifted)
{
	if (v->lifted == lifted)
		return;
	for (const struct sch_held *held = v->held; held < v->held + v->held_count; held++, c->steps++) {
		const struct sch_alloc *a = held->alloc;
		struct sch_room *room = sch__overlay_own(&c->overlay, a->node, c->arena);

		if (v->how == SCH_PREEMPT_SUSPEND)
			(lifted ? sch__room_park : sch__room_unpark)(room, a->node, a, held->job->exclusive);
		else
			(lifted ? sch__room_give : sch__room_take)(room, a->node, a, held->job->exclusive);
		sch__line_lift(c->line, a->node, held->job, lifted);
	}
	v->lifted = lifted;
}

bool sch__victim_holds_any(const struct sch_victim *v, const struct mu_bits *nodes)
{
	for (uint32_t i = 0; i < v->held_count; i++)
		if (mu_bits_test(nodes, v->held[i].alloc->node->rank))
			return true;
	return false;
}

void sch__victim_nodes(const struct sch_victim *v, struct mu_bits *nodes)
{
	for (uint32_t i = 0; i < v->held_count; i++)
		mu_bits_set(nodes, v->held[i].alloc->node->rank);
}

/* ---- the list ---- */

void sch__victim_list_finish(struct sch_cycle *c, struct sch_victim_list *list)
{
	uint32_t words = c->st->node_count / 64 + 1;

	list->by_node = mu_arena_alloc(c->arena, c->st->node_count * sizeof(*list->by_node));
	list->nodes = (struct mu_bits){mu_arena_alloc(c->arena, words * sizeof(uint64_t)), words};
	for (const struct sch_victim *x = list->v; x < list->v + list->count; x++)
		for (uint32_t i = 0; i < x->held_count; i++) {
			const struct sch_alloc *a = x->held[i].alloc;
			struct sch_preemptable *on_node = &list->by_node[a->node->rank];
			struct sch_amounts held = amounts_of(a);

			sch__amounts_add(&on_node->amounts, &held, 1);
			on_node->work += x->work;
			on_node->jobs++;
			mu_bits_set(&list->nodes, a->node->rank);
		}
	for (struct sch_victim *x = list->v; x < list->v + list->count; x++) {
		x->node_work = UINT64_MAX;
		for (uint32_t i = 0; i < x->held_count; i++) {
			uint64_t work = list->by_node[x->held[i].alloc->node->rank].work;

			x->node_work = work < x->node_work ? work : x->node_work;
		}
	}
}

static void find_candidates(struct sch_cycle *c, const struct sch_job *job, struct sch_victim_list *list)
{
	struct mu_map_walk walk;
	uint64_t end = 0;

	list->v = mu_arena_reserve(c->arena, c->st->running.count * sizeof(list->v[0]));
	mu_map_walk_from_u64(&walk, &c->st->running, 0);
	for (struct sch_job *running; (running = mu_map_walk_next_u64(&walk, &end)); c->steps++) {
		struct sch_victim x = {.job = running};
		uint32_t nodes = running->het_offset ? 0 : find_way(c, job, list, &x);

		if (nodes)
			sch__victim_list_add(c, list, &x, nodes);
	}
	if (list->count)
		sch__victim_list_finish(c, list);
}

static bool has_lower_tier(const struct sch_state *st, const struct sch_part *part)
{
	for (uint32_t i = 0; i < st->part_count; i++)
		if (sch__tier(st->part[i]) < sch__tier(part))
			return true;
	return false;
}

static bool serves(const struct sch_victim_list *list, const struct sch_job *job, const struct sch_part *part,
		   bool by_qos)
{
	return list->part == part && (!by_qos || list->qos == job->qos) &&
	       (!list->within || list->priority == job->priority);
}

/* Those that PreemptType allows, whatever the quotas say. */
static struct sch_victim_list *list_of_all(struct sch_cycle *c, const struct sch_job *job,
					   const struct sch_part *part)
{
	const struct sch_state *st = c->st;
	bool by_qos = st->config.preempt_by == SCH_BY_QOS;
	struct sch_victim_list *list = c->victims;

	while (list && !serves(list, job, part, by_qos))
		list = list->next;
	if (list)
		return list->count ? list : NULL;
	const struct sch_qos *qos = by_qos ? sch__qos(st, sch__text(job->qos)) : NULL;
	uint64_t steps_before = c->steps;

	list = mu_arena_alloc(c->arena, sizeof(*list));
	list->next = c->victims;
	list->part = part;
	list->qos = job->qos;
	list->priority = job->priority;
	list->within = sch__preempt_within(st, qos);
	c->victims = list;
	if (by_qos ? list->within || (qos && qos->row->n_preempt) : has_lower_tier(st, part))
		find_candidates(c, job, list);
	if (!list->within) /* Every slice makes these lists again. */
		c->setup += c->steps - steps_before;
	return list->count ? list : NULL;
}

/* What a quota covers is not preempted from outside that quota. It would only reclaim its place again. */
static bool is_guaranteed(struct sch_cycle *c, const struct sch_job *running,
			  const struct sch_quota_holder *home)
{
	for (uint32_t k = 0; k < sch__het_size(running); k++) {
		const struct sch_job *m = k ? sch__het_part(c->st, running, k) : running;
		const struct sch_cover *cover = m ? sch__cover_of(c->ledger, m) : NULL;

		if (cover && cover->by && cover->by->guarantees && !sch__holder_is_below(home, cover->by))
			return true;
	}
	return false;
}

/* The part of ALL that the jobs of HOME may preempt. Searches use only such lists, so ALL stays as it was made. */
static struct sch_victim_list *list_for_home(struct sch_cycle *c, struct sch_victim_list *all,
					     const struct sch_quota_holder *home)
{
	if (!all->by_home)
		all->by_home = mu_arena_alloc(c->arena, c->ledger->tree->holder_count * sizeof(void *));
	if (all->by_home[home->index])
		return all->by_home[home->index];
	struct sch_victim_list *list = mu_arena_alloc(c->arena, sizeof(*list));

	list->v = mu_arena_reserve(c->arena, all->count * sizeof(list->v[0]));
	for (uint32_t i = 0; i < all->count; i++)
		if (!is_guaranteed(c, all->v[i].job, home))
			list->v[list->count++] = all->v[i];
	if (list->count)
		sch__victim_list_finish(c, list);
	c->steps += all->count;
	if (!all->within)
		c->setup += all->count;
	all->by_home[home->index] = list;
	return list;
}

struct sch_victim_list *sch__victim_list(struct sch_cycle *c, const struct sch_job *job,
					 const struct sch_part *part)
{
	if (c->st->config.preempt_by == SCH_BY_NOTHING)
		return NULL;
	struct sch_victim_list *list = list_of_all(c, job, part);

	if (!list || !c->ledger)
		return list;
	list = list_for_home(c, list, sch__ledger_home(c->ledger, job));
	return list->count ? list : NULL;
}

/* ---- orders ---- */

static int compare(uint64_t a, uint64_t b)
{
	if (a == b)
		return 0;
	return a < b ? -1 : 1;
}

static const struct sch_victim *victim_at(const void *element)
{
	return *(struct sch_victim *const *)element;
}

static int by_start(const void *a, const void *b)
{
	const struct sch_job *x = victim_at(a)->job, *y = victim_at(b)->job;
	int order = compare((uint64_t)y->start_usec, (uint64_t)x->start_usec);

	/* The ID of a task says nothing about when it was submitted. */
	if (!order)
		order = compare(sch__job_kin(y), sch__job_kin(x));
	if (!order && x->array && y->array)
		order = compare(y->task, x->task);
	return order ? order : compare(y->id, x->id);
}

/* The rank, then FIRST and SECOND, then the job's own priority and its start. */
static int by_rank_and(const void *a, const void *b, uint64_t first, uint64_t second)
{
	const struct sch_victim *x = victim_at(a), *y = victim_at(b);
	int order = compare(x->rank, y->rank);

	if (!order)
		order = compare(first, second);
	if (!order)
		order = compare(x->job->priority, y->job->priority);
	return order ? order : by_start(a, b);
}

static int by_priority(const void *a, const void *b)
{
	return by_rank_and(a, b, 0, 0);
}

static int by_work(const void *a, const void *b)
{
	return by_rank_and(a, b, victim_at(a)->work, victim_at(b)->work);
}

static int by_age(const void *a, const void *b)
{
	return by_rank_and(a, b, (uint64_t)sch__run_since(victim_at(b)->job),
			   (uint64_t)sch__run_since(victim_at(a)->job));
}

static int by_node_work(const void *a, const void *b)
{
	const struct sch_victim *x = victim_at(a), *y = victim_at(b);

	return x->node_work == y->node_work ? by_work(a, b) : by_rank_and(a, b, x->node_work, y->node_work);
}

void sch__sort_victims(struct sch_victim **v, uint32_t count, enum sch_victim_order order)
{
	static int (*const comparison[SCH_VICTIM_ORDERS])(const void *, const void *) = {
	    [SCH_BY_WORK] = by_work,	     [SCH_BY_AGE] = by_age,	[SCH_BY_NODE_WORK] = by_node_work,
	    [SCH_BY_PRIORITY] = by_priority, [SCH_BY_START] = by_start,
	};

	qsort(v, count, sizeof(void *), comparison[order]);
}

struct sch_victim **sch__victims_sorted(struct sch_cycle *c, struct sch_victim_list *list,
					enum sch_victim_order order)
{
	if (list->sorted[order])
		return list->sorted[order];
	list->sorted[order] = mu_arena_reserve(c->arena, list->count * sizeof(void *));
	for (uint32_t i = 0; i < list->count; i++)
		list->sorted[order][i] = &list->v[i];
	sch__sort_victims(list->sorted[order], list->count, order);
	c->steps += list->count;
	return list->sorted[order];
}
