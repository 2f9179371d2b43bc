/* sched/backfill/victims.c: see victims.h. */
#include "sched/backfill/victims.h"

#include "sched/backfill/leaving.h"
#include "sched/backfill/reclaim.h"
#include "sched/job/preempt.h"
#include "sched/state/resv_index.h"

enum {
	IMPROVEMENT_STEPS = 16384, /* for the tries that follow the first result of each order */
	ITEMS_PER_STEP = 16
};

struct victim_set {
	struct sch_victim **v;
	uint32_t count;
};

/* Compared field by field. */
struct cost {
	bool leaves_account_short; /* of its quota */
	uint32_t rank;		   /* the highest among the victims */
	uint64_t work;		   /* of the victims of that rank */
	uint64_t lower_work;	   /* of the others */
	uint32_t count;
};

struct search {
	struct sch_cycle *c;
	const struct sch_victim_search *question;
	struct sch_victim_list *list;
	uint32_t id;		    /* see sch_victim.useful_in */
	struct mu_bits allowed;	    /* the nodes on which the job may start at all */
	struct mu_bits free;	    /* of those, the ones that have room without further victims */
	struct mu_bits nodes, used; /* of the last trial: where it looked, and what the job would get */
	int64_t gone_usec;	    /* and when; 0: at once */
	struct victim_set lifted;   /* out of the rooms */
	struct victim_set best;	    /* empty until there is a result */
	struct cost best_cost;
	struct sch_victim **order, **trial; /* scratch */
	uint64_t until_steps;
};

/* ---- the quick test ---- */

/* As sch__free_in_room, if all candidates on N were gone. */
static bool free_after(const struct sch_cycle *c, const struct sch_victim_list *list,
		       const struct sch_minimum *least, const struct sch_node *n, struct sch_amounts *ret)
{
	const struct sch_preemptable *held = &list->by_node[n->rank];
	const struct sch_room *room = sch__overlay_see(&c->overlay, n);
	bool has_enough = sch__free_in_room(c->st, least, n, room, ret);

	if (!held->jobs)
		return has_enough;
	sch__amounts_add(ret, &held->amounts, 1);
	ret->devices = least->node.devices;
	return !(least->idle && room->jobs > held->jobs) && sch__amounts_cover(ret, &least->node);
}

bool sch__may_preempt(struct sch_cycle *c, const struct sch_job *job, const struct sch_part *part,
		      const struct sch_minimum *least)
{
	struct sch_victim_list *list = sch__victim_list(c, job, part);

	if (!list || !sch__takes_shortcuts(c->st))
		return list != NULL;
	uint32_t size_class = sch__size_class(least);
	struct sch_room_after *after = &list->after[size_class];

	if (!after->known) {
		struct sch_minimum class_least = sch__class_minimum(size_class);

		for (uint32_t r = mu_bits_next(&part->nodes, 0); r != UINT32_MAX;
		     r = mu_bits_next(&part->nodes, r + 1)) {
			struct sch_amounts free;

			if (!c->st->by_rank[r]->usable ||
			    !free_after(c, list, &class_least, c->st->by_rank[r], &free))
				continue;
			after->nodes++;
			sch__amounts_add(&after->total, &free, 1);
		}
		after->known = true;
		c->steps += c->st->node_count / ITEMS_PER_STEP;
	}
	return after->nodes >= least->nodes && sch__amounts_cover(&after->total, &least->total);
}

/* ---- as if they were gone ---- */

static void lift_exactly(struct search *s, struct victim_set set)
{
	uint32_t trial = ++s->list->trials;

	for (uint32_t i = 0; i < set.count; i++)
		set.v[i]->wanted_in = trial;
	for (uint32_t i = 0; i < s->lifted.count; i++)
		if (s->lifted.v[i]->wanted_in != trial)
			sch__victim_lift(s->c, s->lifted.v[i], false);
	for (uint32_t i = 0; i < set.count; i++) {
		sch__victim_lift(s->c, set.v[i], true);
		s->lifted.v[i] = set.v[i];
	}
	s->lifted.count = set.count;
	s->c->steps += 1 + set.count / ITEMS_PER_STEP;
}

/* 0 if all are suspended. */
static int64_t gone_time(const struct sch_cycle *c, struct victim_set set)
{
	int64_t last = 0;

	for (uint32_t i = 0; i < set.count; i++) {
		/* A job that is ending frees its nodes right after now. */
		int64_t gone = set.v[i]->gone_usec > c->now_usec ? set.v[i]->gone_usec : c->now_usec + 1;

		if (set.v[i]->how != SCH_PREEMPT_SUSPEND && gone > last)
			last = gone;
	}
	return last;
}

/* Whether the job fits on the nodes of AMONG with exactly SET gone, beside the jobs that are leaving anyway. */
static bool suffices(struct search *s, struct victim_set set, const struct mu_bits *among)
{
	int64_t gone = gone_time(s->c, set);

	lift_exactly(s, set);
	mu_bits_copy(&s->nodes, &s->free);
	for (uint32_t i = 0; i < set.count; i++)
		sch__victim_nodes(set.v[i], &s->nodes);
	mu_bits_and(&s->nodes, among);
	do {
		int64_t wait = gone > s->c->now_usec + 1 ? gone - s->c->now_usec : 0;

		s->gone_usec = gone;
		mu_bits_andnot(&s->used, &s->used);
		if (!s->question->fits(s->question->arg, &s->nodes, wait, &s->used))
			return false;
		gone = sch__leaving_gone(s->c, &s->used, gone);
	} while (gone > s->gone_usec);
	return true;
}

/* ---- results ---- */

static struct cost cost_of(const struct search *s, struct victim_set set)
{
	struct cost cost = {sch__leaves_account_short(s->c, set.v, set.count), .count = set.count};

	for (uint32_t i = 0; i < set.count; i++)
		cost.rank = set.v[i]->rank > cost.rank ? set.v[i]->rank : cost.rank;
	for (uint32_t i = 0; i < set.count; i++)
		*(set.v[i]->rank == cost.rank ? &cost.work : &cost.lower_work) += set.v[i]->work;
	return cost;
}

static bool beats_best(const struct search *s, struct victim_set set)
{
	struct cost a = cost_of(s, set), b = s->best_cost;

	if (!s->best.count)
		return true;
	if (a.leaves_account_short != b.leaves_account_short)
		return b.leaves_account_short;
	if (a.rank != b.rank)
		return a.rank < b.rank;
	if (a.work != b.work)
		return a.work < b.work;
	return a.lower_work != b.lower_work ? a.lower_work < b.lower_work : a.count < b.count;
}

/* True if SET is the new best result. */
static bool offer(struct search *s, struct victim_set set)
{
	if (!set.count || !beats_best(s, set))
		return false;
	memmove(s->best.v, set.v, set.count * sizeof(void *));
	s->best.count = set.count;
	s->best_cost = cost_of(s, set);
	return true;
}

/* Drops from SET, which suffices, each victim that the job can do without on AMONG, from the last one on. */
static void drop_needless(struct search *s, struct victim_set *set, const struct mu_bits *among)
{
	for (uint32_t i = set->count; i-- > 0 && set->count > 1 && s->c->steps < s->until_steps;) {
		memcpy(s->trial, set->v, i * sizeof(void *));
		memcpy(s->trial + i, set->v + i + 1, (set->count - i - 1) * sizeof(void *));
		if (!suffices(s, (struct victim_set){s->trial, set->count - 1}, among))
			continue;
		memcpy(set->v, s->trial, --set->count * sizeof(void *));
	}
}

/* Keeps of SET, with which the last trial succeeded, those that are needed on the nodes of that trial. */
static void narrow(struct search *s, struct victim_set *set, enum sch_victim_order order)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits picked = {0};
	struct victim_set on_picked = {s->trial, 0};

	mu_bits_copy(&picked, &s->used);
	for (uint32_t i = 0; i < set->count; i++)
		if (sch__victim_holds_any(set->v[i], &picked))
			on_picked.v[on_picked.count++] = set->v[i];
	/* A job elsewhere in a block can have all of that block to itself. */
	if (on_picked.count && (on_picked.count == set->count || suffices(s, on_picked, &picked))) {
		memcpy(set->v, on_picked.v, on_picked.count * sizeof(void *));
		set->count = on_picked.count;
	}
	sch__sort_victims(set->v, set->count, order);
	drop_needless(s, set, &picked);
}

/* The number of first victims of ALL with which the job fits; 0 if all do not suffice. The last trial is for those. */
static uint32_t shortest_prefix(struct search *s, struct victim_set all)
{
	uint32_t low = 1, high = 1;

	while (!suffices(s, (struct victim_set){all.v, high}, &s->allowed)) {
		if (high == all.count)
			return 0;
		low = high + 1;
		high = 2 * high < all.count ? 2 * high : all.count;
	}
	bool last_trial_fits = true;

	while (low < high) {
		uint32_t middle = low + (high - low) / 2;

		last_trial_fits = suffices(s, (struct victim_set){all.v, middle}, &s->allowed);
		if (last_trial_fits)
			high = middle;
		else
			low = middle + 1;
	}
	return last_trial_fits || suffices(s, (struct victim_set){all.v, high}, &s->allowed) ? high : 0;
}

static bool keeps_order(enum sch_victim_order order)
{
	return order == SCH_BY_PRIORITY || order == SCH_BY_START;
}

/* The useful candidates in ORDER, without SPARED and without those that alone cost as much as the best result. */
static struct victim_set candidates_in(struct search *s, enum sch_victim_order order,
				       const struct sch_victim *spared)
{
	struct sch_victim **sorted = sch__victims_sorted(s->c, s->list, order);
	struct victim_set set = {s->order, 0};

	for (uint32_t i = 0; i < s->list->count; i++)
		if (sorted[i]->useful_in == s->id && sorted[i] != spared &&
		    beats_best(s, (struct victim_set){&sorted[i], 1}))
			set.v[set.count++] = sorted[i];
	s->c->steps += s->list->count / ITEMS_PER_STEP;
	return set;
}

/* True if it has found a better result. */
static bool try_order(struct search *s, enum sch_victim_order order, const struct sch_victim *spared)
{
	struct victim_set set = candidates_in(s, order, spared);

	set.count = set.count ? shortest_prefix(s, set) : 0;
	if (!set.count)
		return false;
	narrow(s, &set, keeps_order(order) ? order : SCH_BY_WORK);
	return offer(s, set);
}

/* One victim can cost less than the several that come before it in every order. */
static void try_each_alone(struct search *s)
{
	struct victim_set set = candidates_in(s, SCH_BY_WORK, NULL);
	uint32_t tries = s->c->st->config.preempt_tries;
	uint64_t largest = 0;

	for (uint32_t i = 0; i < s->best.count; i++)
		largest = s->best.v[i]->size > largest ? s->best.v[i]->size : largest;
	for (uint32_t i = 0; i < set.count && tries && s->c->steps < s->until_steps; i++) {
		struct victim_set one = {&set.v[i], 1};

		if (set.count - i > tries && set.v[i]->size <= largest)
			continue;
		tries--;
		if (suffices(s, one, &s->allowed) && offer(s, one))
			return;
	}
}

static void try_without_each(struct search *s)
{
	for (uint32_t i = s->best.count; i-- > 0 && s->c->steps < s->until_steps;) {
		const struct sch_victim *spared = s->best.v[i];
		bool improved = false;

		for (enum sch_victim_order order = SCH_BY_WORK; order <= SCH_BY_NODE_WORK; order++)
			improved = try_order(s, order, spared) || improved;
		if (improved)
			i = s->best.count;
	}
}

static void find_best(struct search *s)
{
	const struct sch_config_rec *config = &s->c->st->config;
	bool by_priority = config->strict_order || !sch__since(s->c->st, SCH_LEVEL_LEAST_LOST_WORK);
	enum sch_victim_order order = by_priority ? SCH_BY_PRIORITY : SCH_BY_WORK;

	if (config->youngest_first)
		order = SCH_BY_START;
	s->until_steps = s->c->steps + SCH_PREEMPT_STEPS;
	if (!try_order(s, order, NULL))
		return;
	if (!keeps_order(order)) {
		try_order(s, SCH_BY_AGE, NULL);
		try_order(s, SCH_BY_NODE_WORK, NULL);
		s->until_steps = s->c->steps + IMPROVEMENT_STEPS;
		try_each_alone(s);
		try_without_each(s);
	}
	/* What the other victims free on other nodes may be enough, too. */
	s->until_steps = s->c->steps + SCH_PREEMPT_STEPS;
	drop_needless(s, &s->best, &s->allowed);
}

/* ---- where the job may go, and who is in the way there ---- */

static void add_nodes_of(struct search *s, const struct sch_request *request, const struct mu_bits *available)
{
	const struct sch_cycle *c = s->c;
	const struct mu_bits *nodes = &request->nodes;

	for (uint32_t r = mu_bits_next(nodes, 0); r != UINT32_MAX; r = mu_bits_next(nodes, r + 1)) {
		const struct sch_node *n = c->st->by_rank[r];
		bool is_available = mu_bits_test(available, r);
		struct sch_amounts free;

		if (!n->usable || !(is_available || s->list->by_node[r].jobs))
			continue;
		if (request->need.blocks_guarded || free_after(c, s->list, &request->least, n, &free))
			mu_bits_set(&s->allowed, r);
		if (is_available &&
		    sch__free_in_room(c->st, &request->least, n, sch__overlay_see(&c->overlay, n), &free))
			mu_bits_set(&s->free, r);
	}
	s->c->steps += c->st->node_count / ITEMS_PER_STEP;
}

/* A search for victims does not see which cores are reserved, so it keeps off the nodes that have any. */
static void avoid_reserved_cores(struct search *s)
{
	const struct sch_state *st = s->c->st;
	const struct sch_resv_index *index = sch__resv_index(st);
	int64_t now = s->c->now_usec, last = sch__leaving_gone(s->c, &s->allowed, now);

	if (!index->has_cores)
		return;
	for (const struct sch_victim *v = s->list->v; v < s->list->v + s->list->count; v++)
		last = v->gone_usec > last ? v->gone_usec : last;
	for (uint32_t i = 0; i < index->count; i++) {
		const struct sch_resv *r = index->entry[i].resv;

		if (r->part_count && sch__resv_meets(r, now, now, last + s->question->length_usec))
			mu_bits_andnot(&s->allowed, &r->nodes);
	}
}

static void find_nodes(struct search *s)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits available = {0};
	struct sch_cycle *c = s->c;

	mu_bits_copy(&available, s->question->available);
	sch__leaving_nodes(c, &available);
	for (uint32_t k = 0; k < s->question->who_count; k++)
		add_nodes_of(s, s->question->who[k].request, &available);
	if (!c->st->config.backfill)
		mu_bits_andnot(&s->allowed, &c->awaited);
	for (size_t i = 0; i < c->lost.count; i++)
		mu_bits_clear(&s->allowed,
			      sch__node(c->st, ((const Mu__NodeLost *)c->lost.v[i])->node)->rank);
	avoid_reserved_cores(s);
}

/* V may be preempted by the first component: by the others, too? */
static bool yields_to_all(const struct search *s, const struct sch_victim *v)
{
	const struct sch_victim_search *q = s->question;
	uint32_t rank;

	for (const struct sch_preemptor *who = q->who + 1; who < q->who + q->who_count; who++)
		for (uint32_t i = 0; i < v->held_count; i++)
			if (sch__preempt_way(s->c->st, v->held[i].job, who->job, who->request->need.part,
					     &rank) == SCH_PREEMPT_OFF)
				return false;
	return true;
}

static uint32_t mark_useful(struct search *s)
{
	uint32_t count = 0;

	s->id = ++s->list->trials;
	for (struct sch_victim *v = s->list->v; v < s->list->v + s->list->count; v++) {
		if (!sch__victim_holds_any(v, &s->allowed) || mu_map_get_u64(&s->c->preempted, v->job->id) ||
		    !(v->reclaims || yields_to_all(s, v)))
			continue;
		v->useful_in = s->id;
		count++;
	}
	s->c->steps += s->list->count / ITEMS_PER_STEP;
	return count;
}

static bool search_among(struct search *s, uint32_t useful)
{
	struct sch_victim ***scratch[] = {&s->lifted.v, &s->best.v, &s->order, &s->trial};

	for (size_t i = 0; i < sizeof scratch / sizeof(void *); i++)
		*scratch[i] = mu_arena_reserve(s->c->arena, (useful + 1) * sizeof(void *));
	sch__cycle_line(s->c); /* It is made from the rooms, so before anything is lifted out of them. */
	if (!suffices(s, (struct victim_set){0}, &s->allowed)) {
		find_best(s);
		if (!s->best.count || !suffices(s, s->best, &s->allowed))
			return false;
	}
	if (s->gone_usec)
		return true;
	/* A job that starts at once meets the jobs that are leaving. */
	sch__leaving_lift(s->c, false);
	return suffices(s, s->best, &s->allowed);
}

bool sch__victims_find(struct sch_cycle *c, const struct sch_victim_search *search, struct sch_victims *ret)
{
	const struct sch_preemptor *first = search->who;
	struct search s = {.c = c, .question = search, .list = search->list};

	if (!s.list)
		s.list = sch__victim_list(c, first->job, first->request->need.part);
	if (!s.list)
		return false;
	sch__leaving_lift(c, true);
	find_nodes(&s);
	uint32_t useful = mark_useful(&s);
	bool found = (useful || search->list) && search_among(&s, useful);

	if (found) {
		*ret = (struct sch_victims){s.best.v, s.best.count, s.nodes, s.gone_usec};
	} else {
		lift_exactly(&s, (struct victim_set){0});
		sch__leaving_lift(c, false);
		mu_bits_free(&s.nodes);
	}
	mu_bits_free(&s.allowed);
	mu_bits_free(&s.free);
	mu_bits_free(&s.used);
	return found;
}

/* ---- what comes of it ---- */

static void preempt_victim(struct sch_cycle *c, struct sch_victim *v, const struct sch_job *by)
{
	Mu__Preempt *preempt = mu_arena_reserve(c->arena, sizeof(*preempt));

	mu__preempt__init(preempt);
	SCH_SET(preempt, job, v->job->id);
	SCH_SET(preempt, attempt, v->job->attempt);
	SCH_SET(preempt, by, by->id);
	SCH_SET(preempt, how, v->how);
	SCH_SET(preempt, reclaims, v->reclaims);
	SCH_SET(preempt, not_before_usec, v->not_before_usec);
	if (v->how != SCH_PREEMPT_SUSPEND) { /* A suspended job is out of the rooms from now on. */
		SCH_SET(preempt, grace_sec, v->grace_usec / SCH_USEC);
		sch__victim_lift(c, v, false);
		sch__leaving_add(c, v, preempt);
	}
	sch__list_add(c, &c->preemptions, preempt);
	sch__cycle_charge(c, v->reclaims ? 40 : 24, 1 + v->held_count);
	mu_map_put_u64(&c->preempted, v->job->id, v->job);
}

void sch__victims_preempt(struct sch_cycle *c, struct sch_victims *victims, const struct sch_job *by)
{
	sch__leaving_lift(c, false);
	size_t earlier = c->leaving->victims.count;

	for (uint32_t i = 0; i < victims->count; i++)
		preempt_victim(c, victims->v[i], by);
	if (c->leaving->victims.count > earlier)
		sch__leaving_spare_needless(c, earlier);
	sch__line_forget(c->line);
	c->settled = false;
	mu_bits_free(&victims->nodes);
}

void sch__reclaim_chosen(struct sch_cycle *c, const struct sch_list *victims, const struct sch_job *by)
{
	for (size_t i = 0; i < victims->count; i++) {
		struct sch_victim *v = victims->v[i];

		sch__line_forget(sch__cycle_line(c));
		preempt_victim(c, v, by);
		SCH_SET(v->order, for_amount, true);
		v->order = NULL; /* No claim needs it, so it would be spared again. */
		c->settled = false;
	}
}

void sch__victims_spare(struct sch_cycle *c, struct sch_victims *victims)
{
	for (uint32_t i = 0; i < victims->count; i++)
		sch__victim_lift(c, victims->v[i], false);
	sch__leaving_lift(c, false);
	mu_bits_free(&victims->nodes);
}
