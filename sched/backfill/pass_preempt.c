/* sched/backfill/pass_preempt.c: one slice's look at preemption: which jobs would have to give way for a job to start,
 * and which of those that stand still can go on. See preempt.h. */
#include "sched/backfill/fold.h"
#include "sched/backfill/pass.h"
#include "sched/job/preempt.h"
#include "sched/backfill/pass_preempt.h"
#include "sched/backfill/pass_start.h"
#include "sched/backfill/promise.h"
#include "sched/backfill/together.h"
#include "sched/select/choose.h"
#include "sched/select/company.h"
#include "sched/select/line_search.h"
#include "sched/select/place.h"
#include "sched/select/share_timeline.h"
#include "sched/select/timeline.h"
#include "sched/state/account.h"
#include "sched/state/het_lookup.h"
#include "sched/state/plan.h"
#include "sched/state/precedence.h"
#include "sched/state/queue.h"
#include "sched/state/resv.h"
#include "sched/state/room.h"
#include "sched/state/rows_job.h"

#include <assert.h>
#include <stdlib.h>

/* Those that jobs of one QOS in one partition may preempt, in order. */
struct sch_prey {
	struct sch_prey *next;
	const struct sch_part *part;
	const struct sch_str *qos;
	bool within;	   /* jobs of the same QOS may be preempted */
	uint32_t priority; /* in that case */
	uint64_t node_cpus; /* of the nodes that they run on */
	struct sch_victim *v;
	uint32_t count;
};

/* ---- candidates ---- */

static int by_order(const void *a, const void *b)
{
	const struct sch_victim *x = a, *y = b;
	if (x->rank != y->rank)
		return x->rank < y->rank ? -1 : 1;
	if (x->second != y->second)
		return x->second < y->second ? -1 : 1;
	if (x->job->start_usec != y->job->start_usec)
		return x->job->start_usec > y->job->start_usec ? -1 : 1;
	return x->job->id > y->job->id ? -1 : x->job->id < y->job->id;
}

/* How X's job gives way to J, and what comes free by it. A heterogeneous job gives way as a whole: every
 * component that runs has to, and in the way that all of them can. */
static bool gives_way(struct sch_pass *p, const struct sch_job *j, const struct sch_part *part,
		      struct sch_victim *x)
{
	const struct sch_state *st = p->st;
	uint32_t most = 0, rank = 0;
	int64_t last = 0;
	bool exempt = false;
	for (uint32_t k = 0; k < sch__het_size(x->job); k++) {
		struct sch_job *m = sch__het_part(st, x->job, k);
		if (!m || !sch__lives(m))
			continue;
		enum sch_preempt_how how = sch__preempt_way(st, m, j, part, &rank);
		if (how == SCH_PREEMPT_OFF)
			return false;
		exempt = exempt || sch__preempt_exempt(st, m);
		x->how = how > x->how ? (uint8_t)how : x->how;
		x->rank = rank > x->rank ? rank : x->rank;
		int64_t grace = sch__preempt_grace_sec(st, m) * SCH_USEC;
		x->grace_usec = grace > x->grace_usec ? grace : x->grace_usec;
		int64_t own = sch__line_end_usec(m);
		last = own > last ? own : last;
		most += m->run->alloc_count;
		p->steps += k > 0;
	}
	if (exempt && x->how != SCH_PREEMPT_SUSPEND)
		return false;
	x->held = mu_arena_alloc(p->arena, (most + 1) * sizeof(x->held[0]));
	for (uint32_t k = 0; k < sch__het_size(x->job); k++) {
		struct sch_job *m = sch__het_part(st, x->job, k);
		for (uint32_t i = 0; m && m->state == JOB_RUNNING && i < m->run->alloc_count; i++)
			if (!m->run->alloc[i].released && !m->run->alloc[i].lost)
				x->held[x->held_count++] = (struct sch_held){m, &m->run->alloc[i]};
	}
	x->gone_usec = st->cluster->now_usec + x->grace_usec;
	if (x->gone_usec > last) /* Its own end comes first. */
		x->gone_usec = last;
	if (st->config.youngest_first)
		x->rank = x->second = 0;
	return true;
}

static uint64_t node_cpus_of(const struct sch_prey *g)
{
	struct mu_bits seen = {0};
	uint64_t cpus = 0;
	for (uint32_t i = 0; i < g->count; i++)
		for (uint32_t k = 0; k < g->v[i].held_count; k++) {
			const struct sch_node *n = g->v[i].held[k].alloc->node;
			cpus += mu_bits_test(&seen, n->rank) ? 0 : n->row->cpus;
			mu_bits_set(&seen, n->rank);
		}
	mu_bits_free(&seen);
	return cpus;
}

static struct sch_prey *prey_of(struct sch_pass *p, const struct sch_job *j, const struct sch_part *part)
{
	const struct sch_state *st = p->st;
	bool qos = st->config.preempt_by == SCH_BY_QOS;
	struct sch_prey *g = p->prey;
	while (g && (g->part != part || (qos && g->qos != j->qos) || (g->within && g->priority != j->priority)))
		g = g->next;
	if (g)
		return g;
	g = mu_arena_alloc(p->arena, sizeof(*g));
	*g = (struct sch_prey){.next = p->prey, .part = part, .qos = j->qos, .priority = j->priority};
	g->within = qos && sch__preempt_within(st, sch__qos(st, sch__text(j->qos)));
	p->prey = g;
	g->v = mu_arena_alloc(p->arena, (st->running.count + 1) * sizeof(g->v[0]));
	const uint8_t *key = NULL;
	size_t len = 0;
	for (struct sch_job *v = mu_map_seek(&st->running, NULL, 0, 0, &key, &len); v;
	     v = mu_map_seek(&st->running, key, len, 1, &key, &len), p->steps++) {
		struct sch_victim *x = &g->v[g->count];
		*x = (struct sch_victim){.job = v, .second = v->priority};
		g->count += v->het_offset == 0 && gives_way(p, j, part, x);
	}
	if (g->count > 1)
		qsort(g->v, g->count, sizeof(g->v[0]), by_order);
	g->node_cpus = node_cpus_of(g);
	return g;
}

uint64_t sch__pass_preemptable_cpus(struct sch_pass *p, const struct sch_job *j, const struct sch_part *part)
{
	return p->st->config.preempt_by == SCH_BY_NOTHING ? 0 : prey_of(p, j, part)->node_cpus;
}

/* ---- as if they were gone ---- */

static void lift(struct sch_pass *p, struct sch_victim *v)
{
	for (uint32_t i = 0; i < v->held_count; i++, p->steps++) {
		const struct sch_alloc *a = v->held[i].alloc;
		struct sch_job *j = v->held[i].job;
		struct sch_room *room = sch__overlay_own(&p->overlay, a->node, p->arena);
		if (v->how == SCH_PREEMPT_SUSPEND)
			sch__room_park(room, a->node, a, j->exclusive);
		else
			sch__room_give(room, a->node, a, j->exclusive);
		sch__line_lift(p->line, a->node, j, true);
	}
	v->lifted = true;
}

static void put_back(struct sch_pass *p, struct sch_victim *v)
{
	for (uint32_t i = v->held_count; i > 0; i--) {
		const struct sch_alloc *a = v->held[i - 1].alloc;
		struct sch_job *j = v->held[i - 1].job;
		struct sch_room *room = sch__overlay_own(&p->overlay, a->node, p->arena);
		if (v->how == SCH_PREEMPT_SUSPEND)
			sch__room_unpark(room, a->node, a, j->exclusive);
		else
			sch__room_take(room, a->node, a, j->exclusive);
		sch__line_lift(p->line, a->node, j, false);
	}
	v->lifted = false;
}

/* ---- the search ---- */

struct hunt {
	struct sch_pass *p;
	struct sch_attempt *a;
	struct sch_job *j;
	const struct sch_hunter *who; /* J and A first */
	uint32_t who_count;
	struct sch_group *group; /* NULL: J is alone */
	struct mu_bits picked;	 /* where the group found places last */
	struct sch_victim **v;	 /* in order */
	uint32_t count;
	struct mu_bits nodes; /* where it may start at all */
	int64_t length;
	uint64_t until_steps;
	uint32_t picks; /* of the last try that found places */
};

/* True when J has its places with exactly those gone that are wanted. */
static bool serves(struct hunt *h)
{
	struct sch_pass *p = h->p;
	struct mu_bits nodes = {0};
	int64_t now = p->st->cluster->now_usec, from = now, until = now + h->length;
	for (uint32_t i = 0; i < h->count; i++) {
		struct sch_victim *v = h->v[i];
		if (v->wanted && !v->lifted)
			lift(p, v);
		else if (!v->wanted && v->lifted)
			put_back(p, v);
		if (v->wanted && v->how != SCH_PREEMPT_SUSPEND && v->gone_usec + h->length > until)
			until = v->gone_usec + h->length;
	}
	if (h->group) {
		h->picks = sch__group_fits(h->group, &h->nodes, until - now - h->length, &h->picked);
		return h->picks > 0;
	}
	mu_bits_copy(&nodes, &h->nodes);
	if (p->st->resvs.count)
		sch__resv_mask(p->st, NULL, from, until, &nodes);
	if (p->line->span_count || h->a->need.careful) {
		sch__pass_look_as(p, h->j);
		h->picks =
		    sch__line_choose(p->line, &h->a->need, &nodes, &h->a->required, from, until, p->pick);
	} else {
		h->picks =
		    sch__choose(&h->a->need, &p->overlay, &nodes, &h->a->required, NULL, &p->steps, p->pick);
	}
	mu_bits_free(&nodes);
	return h->picks > 0;
}

static void want(struct hunt *h, uint32_t from, uint32_t to, bool yes)
{
	for (uint32_t i = from; i < to; i++)
		h->v[i]->wanted = yes;
}

static bool holds_on(const struct mu_bits *picked, const struct sch_victim *v)
{
	for (uint32_t i = 0; i < v->held_count; i++)
		if (mu_bits_test(picked, v->held[i].alloc->node->rank))
			return true;
	return false;
}

/* One of the first COUNT that is enough alone. */
static bool one_alone(struct hunt *h, uint32_t count)
{
	struct sch_pass *p = h->p;
	uint32_t most = p->st->config.preempt_tries;
	for (uint32_t i = 0; i < count && i < most && p->steps < h->until_steps; i++) {
		want(h, 0, count, false);
		h->v[i]->wanted = true;
		if (serves(h))
			return true;
	}
	want(h, 0, count, true);
	return false;
}

/* Leaves out of the first COUNT, which are enough together, whoever can be left out, the dearest first. It
 * stays where it would start: the others' nodes are not looked at again. */
static void leave_out(struct hunt *h, uint32_t count)
{
	struct sch_pass *p = h->p;
	struct mu_bits picked = {0}, all = h->nodes;
	if (h->group)
		mu_bits_copy(&picked, &h->picked);
	for (uint32_t i = 0; i < h->picks && !h->group; i++)
		mu_bits_set(&picked, p->pick[i].node->rank);
	h->nodes = picked;
	for (uint32_t i = 0; i < count; i++)
		h->v[i]->wanted = holds_on(&picked, h->v[i]);
	if (!serves(h)) { /* Licences and limits apart, it has all that it had. */
		h->nodes = all;
		want(h, 0, count, true);
	} else {
		mu_bits_free(&all);
	}
	for (uint32_t i = count; i > 0 && p->steps < h->until_steps; i--) {
		if (!h->v[i - 1]->wanted)
			continue;
		h->v[i - 1]->wanted = false;
		h->v[i - 1]->wanted = !serves(h);
	}
	if (h->nodes.word != picked.word)
		mu_bits_free(&picked);
}

/* Finds the victims; false: there are none that help. */
static bool find(struct hunt *h)
{
	uint32_t low = 1, high = h->count;
	want(h, 0, h->count, true);
	if (!h->count || !serves(h))
		return false;
	while (low < high) { /* So many of the first are enough; fewer than LOW are not. */
		uint32_t middle = low + (high - low) / 2;
		want(h, 0, middle, true);
		want(h, middle, h->count, false);
		if (serves(h))
			high = middle;
		else
			low = middle + 1;
	}
	/* Whoever ranks the same as the last that is needed is as good as it. */
	while (high < h->count && h->v[high]->rank == h->v[high - 1]->rank && !h->p->st->config.strict_order)
		high++;
	want(h, 0, high, true);
	want(h, high, h->count, false);
	if (!h->p->st->config.strict_order && one_alone(h, high))
		return true;
	if (!serves(h))
		return false;
	leave_out(h, high);
	return serves(h);
}

/* ---- what comes of it ---- */

static void say(struct sch_pass *p, const struct sch_victim *v, const struct sch_job *by)
{
	Mu__Preempt *e = mu_arena_alloc(p->arena, sizeof(*e));
	mu__preempt__init(e);
	SCH_SET(e, job, v->job->id);
	SCH_SET(e, attempt, v->job->attempt);
	SCH_SET(e, by, by->id);
	SCH_SET(e, how, v->how);
	SCH_SET(e, grace_sec, v->how == SCH_PREEMPT_SUSPEND ? 0 : v->grace_usec / SCH_USEC);
	sch__pass_add(p, &p->preempt, e, 24);
	mu_map_put_u64(&p->preempted, v->job->id, v->job);
}

/* Its places are promised from the moment on at which the last of them is gone. */
static bool claim(struct hunt *h, int64_t at)
{
	struct sch_pass *p = h->p;
	if (h->group)
		return sch__group_claim(h->group, at);
	if (sch__pass_plan_of(p, h->j)) {
		struct sch_pick *old = mu_arena_alloc(p->arena, (p->st->node_count + 1) * sizeof(old[0]));
		sch__line_unplan(p->line, h->j, old, sch__plan_picks(p->st, h->j, p->arena, old));
	}
	sch__line_plan(p->line, h->j, &h->a->need, at, at + h->length, p->pick, h->picks);
	Mu__PlanSet *s = sch__fold_plan(p->st, h->j, at, p->pick, h->picks, p->arena);
	SCH_SET(s, claim, true);
	sch__pass_add(p, &p->plan, s, 20 + 2 * (s->n_tasks + s->n_gpus) + 5 * s->n_gpu_set + strlen(s->nodes));
	p->moves++;
	p->claims = true;
	p->reserved++;
	p->made += sch__pass_plan_of(p, h->j) == 0;
	return true;
}

/* On the line those that give way end at AT. */
static void end_at(struct sch_pass *p, const struct sch_victim *v, int64_t at)
{
	for (uint32_t i = 0; i < v->held_count; i++) {
		const struct sch_job *j = v->held[i].job;
		const struct sch_alloc *a = v->held[i].alloc;
		sch__line_lift(p->line, a->node, j, true);
		sch__line_ends(p->line, a->node, j, sch__part(p->st, sch__text(j->partition)),
			       sch__alloc_row(a, p->arena), j->exclusive, at);
	}
}

/* Does any of those that ask want the node? */
static bool is_wanted(const struct hunt *h, const struct sch_node *n)
{
	bool yes = false;
	for (uint32_t k = 0; k < h->who_count; k++)
		yes = yes || mu_bits_test(&h->who[k].attempt->nodes, n->rank);
	return yes;
}

/* V gives way to the first of them: to the others, too? */
static bool yields_to_all(const struct hunt *h, const struct sch_victim *v)
{
	const struct sch_state *st = h->p->st;
	uint32_t rank;
	for (uint32_t k = 1; k < h->who_count; k++)
		for (uint32_t i = 0; i < v->held_count; i++)
			if (sch__preempt_way(st, v->held[i].job, h->who[k].job, h->who[k].attempt->part,
					     &rank) == SCH_PREEMPT_OFF)
				return false;
	return true;
}

/* A hunt does not see which cores are reserved: it keeps off the nodes that have any. */
static void spare_cores(struct hunt *h)
{
	const struct sch_state *st = h->p->st;
	int64_t now = st->cluster->now_usec, last = now;
	for (uint32_t i = 0; i < h->count; i++)
		last = h->v[i]->gone_usec > last ? h->v[i]->gone_usec : last;
	for (const struct sch_resv *r = sch__resv_next(st, NULL); r; r = sch__resv_next(st, r))
		if (r->part_count && sch__resv_meets(r, now, now, last + h->length))
			mu_bits_andnot(&h->nodes, &r->nodes);
}

static void open_hunt(struct hunt *h, struct sch_prey *g)
{
	struct sch_pass *p = h->p;
	h->v = mu_arena_alloc(p->arena, (g->count + 1) * sizeof(h->v[0]));
	mu_bits_copy(&h->nodes, &p->avail);
	for (uint32_t i = 0; i < g->count; i++) {
		struct sch_victim *v = &g->v[i];
		bool near = false;
		if (mu_map_get_u64(&p->preempted, v->job->id) || !yields_to_all(h, v))
			continue;
		for (uint32_t k = 0; k < v->held_count; k++) {
			const struct sch_node *n = v->held[k].alloc->node;
			if (!is_wanted(h, n) || !n->usable)
				continue;
			near = true;
			mu_bits_set(&h->nodes, n->rank);
		}
		p->steps++;
		if (!near)
			continue;
		v->wanted = v->lifted = false;
		h->v[h->count++] = v;
	}
	if (!p->st->config.backfill)
		mu_bits_andnot(&h->nodes, &p->kept);
	if (!h->group)
		mu_bits_and(&h->nodes, &h->a->nodes);
	mu_bits_and(&h->nodes, &p->st->usable);
	for (size_t i = 0; i < p->lost.count; i++) /* By this same decision. */
		mu_bits_clear(&h->nodes, sch__node(p->st, ((const Mu__NodeLost *)p->lost.v[i])->node)->rank);
	spare_cores(h);
}

/* A group was laid out under its limits. */
static bool allowed(struct hunt *h)
{
	return h->group || sch__pass_allowed(h->p, h->a, h->j, h->picks);
}

/* One partition plans for a job. */
static bool may_claim(const struct hunt *h)
{
	bool first = true;
	for (uint32_t k = 0; k < h->who_count; k++)
		first = first && sch__first_part(h->p->st, h->who[k].job) == h->who[k].attempt->part;
	return first;
}

/* RET_HELPS: somebody could give way, whether or not that is to be. */
static enum sch_hunt hunt(struct hunt *h, bool *ret_helps)
{
	struct sch_pass *p = h->p;
	int64_t now = p->st->cluster->now_usec, at = now;
	struct sch_prey *g = prey_of(p, h->j, h->a->part);
	if (g->count)
		open_hunt(h, g);
	if (h->count)
		sch__pass_line(p); /* Before anything is lifted out of the rooms that it is made from. */
	h->until_steps = p->steps + SCH_PREEMPT_STEPS;
	bool found = h->count && find(h) && allowed(h), waits = false;
	*ret_helps = found;
	for (uint32_t i = 0; i < h->count && found; i++)
		if (h->v[i]->wanted && h->v[i]->how != SCH_PREEMPT_SUSPEND) {
			waits = true;
			at = h->v[i]->gone_usec > at ? h->v[i]->gone_usec : at;
		}
	found = found && (!waits || (may_claim(h) && claim(h, at > now ? at : now + 1)));
	for (uint32_t i = 0; i < h->count; i++) {
		struct sch_victim *v = h->v[i];
		bool goes = found && v->wanted;
		/* Where it starts at once, those that stand still are gone from now on. */
		if (v->lifted && (!goes || v->how != SCH_PREEMPT_SUSPEND))
			put_back(p, v);
		if (goes)
			say(p, v, h->j);
		if (goes && v->how != SCH_PREEMPT_SUSPEND)
			end_at(p, v, at > now ? at : now + 1);
	}
	return !found ? SCH_HUNT_NOTHING : waits ? SCH_HUNT_CLAIM : SCH_HUNT_START;
}

enum sch_hunt sch__pass_preempt(struct sch_pass *p, struct sch_attempt *a, struct sch_job *j,
				uint32_t *ret_count)
{
	const struct sch_state *st = p->st;
	const struct sch_hunter who = {j, a};
	struct hunt h = {.p = p,
			 .a = a,
			 .j = j,
			 .who = &who,
			 .who_count = 1,
			 .length = sch__length(sch__job_limit_in(j, a->part))};
	bool helps;
	if (st->config.preempt_by == SCH_BY_NOTHING || j->plan_claim || p->in ||
	    (a->hunted && j->reason != REASON_None && a->hunted_qos == j->qos &&
	     a->hunted_priority >= j->priority && h.length >= a->hunted_usec))
		return SCH_HUNT_NOTHING;
	enum sch_hunt found = hunt(&h, &helps);
	a->hunted = !helps;
	a->hunted_qos = j->qos;
	a->hunted_priority = j->priority;
	a->hunted_usec = h.length;
	mu_bits_free(&h.nodes);
	*ret_count = h.picks;
	return found;
}

enum sch_hunt sch__pass_preempt_group(struct sch_pass *p, const struct sch_hunter *who, uint32_t count,
				      struct sch_group *g)
{
	struct hunt h = {
	    .p = p, .a = who[0].attempt, .j = who[0].job, .who = who, .who_count = count, .group = g};
	bool helps;
	if (p->st->config.preempt_by == SCH_BY_NOTHING || h.j->plan_claim)
		return SCH_HUNT_NOTHING;
	for (uint32_t k = 0; k < count; k++) {
		int64_t length = sch__length(sch__job_limit_in(who[k].job, who[k].attempt->part));
		h.length = length > h.length ? length : h.length;
	}
	enum sch_hunt found = hunt(&h, &helps);
	if (found == SCH_HUNT_START && !sch__group_start(g, &h.nodes))
		found = SCH_HUNT_NOTHING;
	mu_bits_free(&h.nodes);
	mu_bits_free(&h.picked);
	return found;
}

/* ---- those that stand still ---- */

static bool room_again(struct sch_pass *p, const struct sch_job *j)
{
	int64_t now = p->st->cluster->now_usec, left = sch__length(j->time_limit_sec);
	int64_t ran = j->run->suspend_usec - sch__run_since(j);
	left = left > ran ? left - ran : 1;
	for (uint32_t i = 0; i < j->run->alloc_count; i++, p->steps++) {
		const struct sch_alloc *a = &j->run->alloc[i];
		if (a->released || a->lost)
			continue;
		if (!sch__room_parks(p->st, sch__overlay_see(&p->overlay, a->node), a))
			return false;
		if (!p->line || !p->line->span_count)
			continue;
		sch__pass_look_as(p, j);
		sch__share_look_held(p->line, a);
		p->line->above_only = true; /* Plans behind its place did not count on it. */
		const struct sch_room *r = sch__line_room(p->line, a->node, now, now + left);
		if (r->exclusive || r->cpus + mu_bits_count(&a->cpu) > a->node->row->cpus ||
		    (a->parked == 2 && r->jobs))
			return false;
	}
	return true;
}

/* J's CPUs are taken in the rooms, or are not again. */
static void stand_up(struct sch_pass *p, const struct sch_job *j, bool up)
{
	for (uint32_t i = 0; i < j->run->alloc_count; i++) {
		const struct sch_alloc *a = &j->run->alloc[i];
		if (a->released || a->lost)
			continue;
		struct sch_room *room = sch__overlay_own(&p->overlay, a->node, p->arena);
		struct sch_alloc running = *a;
		running.parked = 0;
		if (up)
			sch__room_unpark(room, a->node, a, a->parked == 2);
		else
			sch__room_park(room, a->node, &running, a->parked == 2);
	}
}

/* Components go on together, and may have CPUs that both of them would share. */
static bool all_again(struct sch_pass *p, const struct sch_job *j)
{
	uint32_t up = 0, size = sch__het_size(j);
	bool room = true;
	for (uint32_t k = 0; room && k < size; k++) {
		struct sch_job *m = sch__het_part(p->st, j, k);
		if (!m || !mu_map_get_u64(&p->st->stopped, m->id))
			continue;
		room = room_again(p, m);
		if (room && size > 1)
			stand_up(p, m, true);
		up = room ? k + 1 : up;
	}
	for (uint32_t k = 0; size > 1 && k < up; k++) {
		struct sch_job *m = sch__het_part(p->st, j, k);
		if (m && mu_map_get_u64(&p->st->stopped, m->id))
			stand_up(p, m, false);
	}
	return room;
}

static void go_on(struct sch_pass *p, struct sch_job *j)
{
	const struct sch_part *part = sch__part(p->st, sch__text(j->partition));
	int64_t at = p->st->cluster->now_usec - (j->run->suspend_usec - sch__run_since(j)) +
		     sch__span(j->time_limit_sec);
	for (uint32_t i = 0; i < j->run->alloc_count; i++) {
		const struct sch_alloc *a = &j->run->alloc[i];
		if (a->released || a->lost)
			continue;
		struct sch_room *room = sch__overlay_own(&p->overlay, a->node, p->arena);
		sch__room_unpark(room, a->node, a, a->parked == 2);
		if (sch__room_full(room, a->node))
			mu_bits_clear(&p->avail, a->node->rank);
		sch__guest_add(&p->overlay, a->node, j, part, &a->cpu, p->arena);
		if (p->line)
			sch__line_ends(p->line, a->node, j, part, sch__alloc_row(a, p->arena), a->parked == 2,
				       at);
	}
	mu_map_put_u64(&p->preempted, j->id,
		       j); /* Whoever goes on now does not stand still again in this slice. */
}

/* Those of a place before TIER and KEY that stand still by preemption go on where they can. */
void sch__pass_resume(struct sch_pass *p, uint32_t tier, uint64_t key)
{
	uint64_t id = 0;
	for (struct sch_job *j = mu_map_next_u64(&p->st->stopped, 0, &id); j;
	     j = mu_map_next_u64(&p->st->stopped, id + 1, &id)) {
		const struct sch_part *part = sch__part(p->st, sch__text(j->partition));
		uint32_t mine = part ? sch__tier(part) : 0;
		bool before = mine > tier || (mine == tier && sch__queue_key(p->st, j) < key);
		p->steps++;
		bool room = before && !mu_map_get_u64(&p->preempted, j->id) && all_again(p, j);
		for (uint32_t k = 0; room && k < sch__het_size(j); k++) {
			struct sch_job *m = sch__het_part(p->st, j, k);
			if (m && mu_map_get_u64(&p->st->stopped, m->id))
				go_on(p, m);
		}
		if (room)
			sch__pass_add(p, &p->resume, j, 5);
	}
}
