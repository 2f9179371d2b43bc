/* sched/apply/evolve_decided.c: folding a decision. It was made over an older position: each of its parts is
 * checked again, and a start that no longer fits is void and counted, alone. */
#include "sched/job/preempt.h"

#include <assert.h>
#include <stdlib.h>

#include "proto/value/hostlist.h"
#include "proto/value/power.h"
#include "sched/job/changed.h"
#include "sched/job/evolve_job.h"
#include "sched/job/evolve_service.h"
#include "sched/job/node_test.h"
#include "sched/node/freeze.h"
#include "sched/policy/priority.h"
#include "sched/policy/qos_choice.h"
#include "sched/record/handlers.h"
#include "sched/job/evolve_attempt.h"
#include "sched/apply/evolve_node.h"
#include "sched/job/suspend.h"
#include "sched/policy/limit.h"
#include "sched/gres/gpu_shares.h"
#include "sched/record/intern.h"
#include "sched/select/company.h"
#include "sched/select/place.h"
#include "sched/state/access.h"
#include "sched/state/account_quota.h"
#include "sched/state/array.h"
#include "sched/state/cluster.h"
#include "sched/state/demand.h"
#include "sched/state/digest.h"
#include "sched/state/held_nodes.h"
#include "sched/state/het_lookup.h"
#include "sched/state/idle_mark.h"
#include "sched/state/job_ids.h"
#include "sched/state/launch_retry.h"
#include "sched/state/licence.h"
#include "sched/state/partition.h"
#include "sched/state/plan.h"
#include "sched/state/queue.h"
#include "sched/state/recent_changes.h"
#include "sched/state/resv.h"
#include "sched/state/room.h"
#include "sched/state/rows_job.h"
#include "sched/state/tally.h"
#include "sched/state/work.h"

/* ---- jobs that have changed since the basis ---- */

struct outdated {
	const struct sch_state *st;
	uint64_t basis;
	struct mu_map preemptors; /* by sch__plan_group: those whose preemptions are void, and so their starts and claims */
	bool is_met;		  /* the decision has a void part */
};

static bool is_outdated(struct outdated *outdated, uint32_t id)
{
	const struct sch_job *j = sch__job(outdated->st, id);

	if (!j)
		return false;
	bool has_void_preemption = mu_map_get_u64(&outdated->preemptors, sch__plan_group(j));

	if (!has_void_preemption && !sch__job_changed_since(outdated->st, j, outdated->basis))
		return false;
	outdated->is_met = true;
	return true;
}

/* Nobody is preempted for a job that has been held or cancelled, or that would still lack one of its victims. */
static void find_void_preemptions(struct outdated *outdated, const Mu__Decided *d)
{
	const struct sch_state *st = outdated->st;

	for (size_t i = 0; i < d->n_preempt && sch__since(st, SCH_LEVEL_CHANGED_JOBS); i++) {
		const struct sch_job *victim = sch__job(st, d->preempt[i]->job);
		struct sch_job *by = sch__job(st, d->preempt[i]->by);

		if (!by)
			continue;
		bool still_waits = by->state == JOB_PENDING && sch__waits(st, by) && !sch__work_withholds(st, by);

		if (!still_waits || (victim && sch__job_changed_since(st, victim, d->basis)))
			mu_map_put_u64(&outdated->preemptors, sch__plan_group(by), by);
	}
}

/* ---- starts ---- */

static bool in_list(const struct sch_job *j, const struct sch_part *p)
{
	for (uint32_t i = 0; i < j->shape->part_count; i++)
		if (strcmp(j->shape->part[i]->text, p->row->conf->name) == 0)
			return true;
	return false;
}

/* One element may stand for many nodes: a folded list. Gives *ret_places records, of which *ret_count have
 * been made, also on failure. */
static int open_alloc(struct sch_ev *ev, const Mu__Start *s, struct sch_alloc **ret, uint32_t *ret_count,
		      size_t *ret_places)
{
	struct sch_state *st = ev->st;
	size_t total = 0;
	char ***names = mu_arena_alloc(ev->arena, (s->n_alloc + 1) * sizeof(names[0]));
	size_t *counts = mu_arena_alloc(ev->arena, (s->n_alloc + 1) * sizeof(counts[0]));
	*ret = NULL;
	*ret_count = 0;
	for (size_t i = 0; i < s->n_alloc; i++) {
		if (!s->alloc[i]->node || s->alloc[i]->released || s->alloc[i]->lost ||
		    mu_hostlist_expand(s->alloc[i]->node, SCH_NODES_MAX, ev->arena, &names[i], &counts[i],
				       NULL))
			return MU_EPROTO;
		total += counts[i];
		if (total > st->node_count)
			return MU_EPROTO;
	}
	if (!total)
		return MU_EPROTO;
	*ret = sch__alloc(st, total * sizeof((*ret)[0]));
	*ret_places = total;
	for (size_t i = 0; i < s->n_alloc; i++)
		for (size_t k = 0; k < counts[i]; k++) {
			int rc = sch__alloc_from_row(st, s->alloc[i], names[i][k], &(*ret)[(*ret_count)++]);
			if (rc)
				return rc;
		}
	return 0;
}

/* One job that is to start, and what it would get. */
struct begin {
	const Mu__Start *s;
	struct sch_job *j;
	const struct sch_part *p;
	const struct sch_resv *in;
	struct sch_need need;
	struct sch_alloc *a;
	uint32_t count;
	size_t places;
	int64_t shorter_sec; /* a limit below its own; 0: none */
};
/* The components of one job, and what those looked at already would take beside what State says; a job by
 * itself needs neither of the latter. */
struct begins {
	struct sch_ev *ev;
	struct begin *v;
	uint32_t count;
	bool several;
	struct sch_overlay rooms;
	struct sch_extra extra;
};

static const struct sch_room *room_of(const struct begins *g, const struct sch_node *n)
{
	return g->several ? sch__overlay_see(&g->rooms, n) : &n->room;
}

/* It may have its CPUs alone whatever its partition says: so it was decided before that said it. */
static bool shares_right(const struct begin *b, const struct sch_alloc *a)
{
	return !a->share || (b->need.share_full > 1 && strcmp(a->share, b->p->row->conf->name) == 0);
}

static bool fits(const struct begins *g, const struct begin *b)
{
	struct mu_bits seen = {0};
	bool ok = true;
	for (uint32_t i = 0; i < b->count && ok; i++) {
		const struct sch_alloc *a = &b->a[i];
		const struct sch_room *r = room_of(g, a->node);
		ok = a->node->usable && !mu_bits_test(&seen, a->node->rank) && mu_bits_count(&a->cpu) > 0 &&
		     mu_bits_count(&a->cpu) == a->cpus && shares_right(b, a) &&
		     (!b->need.exclusive || !r->jobs) && sch__room_fits(g->ev->st, r, a->node, a);
		mu_bits_set(&seen, a->node->rank);
	}
	mu_bits_free(&seen);
	return ok;
}

static bool company_fits(const struct begins *g, const struct begin *b)
{
	const struct sch_overlay state = {.st = g->ev->st};
	const struct sch_need *need = &b->need;
	bool ok = true;
	for (uint32_t i = 0; i < b->count && ok && need->careful; i++) {
		struct sch_company c;
		const struct sch_overlay *o = g->several ? &g->rooms : &state;
		const struct sch_alloc *a = &b->a[i];
		uint64_t charged = a->cpus - a->idle_cpus;
		sch__company(need, o, a->node, &c);
		ok = sch__welcome(need, &c) &&
		     (need->exclusive ||
		      ((need->cpu_cap == UINT32_MAX || c.part_cpus + charged <= need->cpu_cap) &&
		       sch__sockets_keep(need, o, a->node, &a->cpu)));
	}
	return ok;
}

/* The same device must not be named twice in one element. */
static bool devices_once(const struct sch_alloc *a)
{
	for (uint32_t i = 0; i < a->got_count; i++)
		for (uint32_t k = i + 1; k < a->got_count; k++)
			if (a->got[i].entry == a->got[k].entry)
				return false;
	return true;
}

/* A start that was decided before the level rose names no GPU for its shares. */
static bool shares_have_gpus(const struct sch_need *need, const struct sch_alloc *a)
{
	for (uint32_t i = 0; i < a->got_count; i++)
		if ((a->got[i].share_count > 0) != (need->gpu_shares.enforced && sch__is_gpu_share(a->node, a->got[i].entry)))
			return false;
	return true;
}

static void void_start(struct begins *g)
{
	struct sch_state *st = g->ev->st;
	for (uint32_t k = 0; k < g->count; k++) {
		struct begin *b = &g->v[k];
		for (uint32_t i = 0; i < b->count; i++)
			sch__alloc_clear(st, &b->a[i]);
		sch__free(st, b->a, b->places * sizeof(b->a[0]));
	}
	st->cluster->starts_void++;
	sch__wake(st);
}

/* A task starts out of those that wait with it, and where its array lets one more run. */
static bool may_split(const struct sch_state *st, const struct sch_job *j, const Mu__Start *s)
{
	if (!j->array)
		return !s->has_task_index;
	if (j->array->throttle && j->array->active >= j->array->throttle)
		return false;
	uint32_t ordinal = s->has_task_index ? mu_tasks_ordinal(&j->array->tasks, s->task_index) : UINT32_MAX;
	if (ordinal == UINT32_MAX || !sch__job_has_task(j, ordinal))
		return false;
	return !j->tasks || sch__ids_left(st) > 0;
}

/* What components looked at before take counts as used. */
static uint64_t licences_taken(void *arg, const struct sch_lic_ask *ask)
{
	const struct begins *g = arg;
	const struct sch_lic *lic = mu_map_get(&g->ev->st->lics, ask->name, ask->len);
	uint64_t used = lic ? lic->used : 0;
	for (uint32_t k = 0; k + 1 < g->count; k++)
		used += sch__lic_of(g->v[k].j, ask);
	return used;
}

static bool begin_may(const struct begins *g, const struct begin *b)
{
	const struct sch_state *st = g->ev->st;
	const struct sch_job *j = b->j;
	if (!j || sch__owner_is_removed(st, j))
		return false;
	return may_split(st, j, b->s) && j->state == JOB_PENDING && sch__waits(st, j) &&
	       !sch__work_withholds(st, j) && b->s->attempt == sch__next_attempt(j) && b->p && in_list(j, b->p) &&
	       (b->p->state == SCH_PART_UP || b->p->state == SCH_PART_DRAIN) &&
	       (b->in || !b->s->reservation || !*b->s->reservation);
}

/* With --time-min a job gets the whole minutes that are left until its deadline. */
static void meet_deadline(const struct sch_ev *ev, struct begin *b)
{
	const struct sch_job *j = b->j;
	int64_t left = (sch__rare(j)->deadline_usec - ev->now) / SCH_USEC / 60 * 60;
	left = left < sch__rare(j)->time_min_sec ? sch__rare(j)->time_min_sec : left;
	if (sch__job_limit_may(j, b->p, left) && (b->shorter_sec ? left < b->shorter_sec : j->limit_given))
		b->shorter_sec = left;
}

/* Looks at one component, behind those before it; its places are G's to free whatever it says. */
static bool begin_fits(struct begins *g, struct begin *b, int64_t moment)
{
	struct sch_ev *ev = g->ev;
	struct sch_state *st = ev->st;
	sch__need(st, b->j->shape, b->p, b->j->who->uid, &b->need);
	bool ok = open_alloc(ev, b->s, &b->a, &b->count, &b->places) == 0 && fits(g, b) && company_fits(g, b);
	for (uint32_t i = 0; i < b->count && ok; i++)
		ok = devices_once(&b->a[i]) && shares_have_gpus(&b->need, &b->a[i]) &&
		     mu_bits_test(&b->p->nodes, b->a[i].node->rank);
	if (!ok)
		return false;
	struct sch_demand d;
	sch__demand_allocs(st, b->j, b->p, b->a, b->count, &d);
	if (b->s->has_limit_sec && sch__job_limit_may(b->j, b->p, b->s->limit_sec))
		b->shorter_sec = b->s->limit_sec;
	if (sch__rare(b->j)->deadline_usec)
		meet_deadline(ev, b);
	int64_t length = sch__length(b->shorter_sec ? b->shorter_sec : sch__job_limit_in(b->j, b->p));
	if (sch__limit_start(st, b->j, b->p, &d, b->j->time_limit_sec, g->several ? &g->extra : NULL) ||
	    !sch__resv_permits(st, b->j, b->in, b->a, b->count, moment, length) ||
	    !sch__lic_fits(st, sch__text(sch__rare(b->j)->licenses), b->in, moment,
			   moment + sch__resv_length(st, b->in, moment, length),
			   g->several ? licences_taken : NULL, g))
		return false;
	if (!g->several)
		return true;
	sch__limit_note(st, b->j, b->p, &d, b->j->time_limit_sec, 1, &g->extra);
	for (uint32_t i = 0; i < b->count; i++) {
		const struct sch_node *n = b->a[i].node;
		sch__room_take(sch__overlay_own(&g->rooms, n, ev->arena), n, &b->a[i], b->need.exclusive);
		if (b->need.careful)
			sch__guest_add(&g->rooms, n, b->j, b->p, &b->a[i].cpu, ev->arena);
	}
	return true;
}

/* For sched/policy/released_victims.h. */
static void mark_above_quota(struct sch_state *st, struct sch_job *j)
{
	if (!j || !sch__lives(j) || j->run->above_quota)
		return;
	j->run->above_quota = true;
	sch__touch(st, &j->rec);
}

static void set_homes(struct sch_state *st, const Mu__HomesSet *set)
{
	struct sch_job *j = sch__job(st, set->job);

	if (!j || !sch__lives(j) || j->attempt != set->attempt)
		return;
	sch__run_set_homes(j->run, set->homes);
	sch__note_job_change(st, j);
	sch__touch(st, &j->rec);
}

static void begin_now(struct sch_ev *ev, struct begin *b, int64_t moment)
{
	struct sch_state *st = ev->st;
	struct sch_job *j = b->j;
	int64_t from = sch__counted_from(j->plan_start_usec, moment);
	if (j->tasks) {
		sch__plan_advance(st, j); /* The first plan was this task's. */
		j = sch__array_split_one(st, j, mu_tasks_ordinal(&j->array->tasks, b->s->task_index));
	}
	sch__tests_yield(ev, j, b->a, b->count);
	sch__job_start(ev, j, b->p, b->in, b->a, b->count, b->need.exclusive, b->shorter_sec, from);
	j->run->backfilled = b->s->backfilled;
	sch__run_set_homes(j->run, b->s->homes);
	if (b->s->above_quota)
		mark_above_quota(st, j);
	st->cluster->jobs_backfilled += j->run->backfilled;
	st->cluster->het_backfilled += j->run->backfilled && j->het_count;
}

static void start(struct sch_ev *ev, const Mu__Start *s, int64_t decided_usec, struct outdated *outdated)
{
	const struct sch_state *st = ev->st;
	const struct sch_job *first = sch__job(st, s->job);
	int64_t moment = decided_usec > 0 && decided_usec < ev->now ? decided_usec : ev->now;
	uint32_t size = first ? sch__het_size(first) : 0;
	struct begins group = {.ev = ev, .several = size > 1, .extra.arena = ev->arena}, *g = &group;
	g->v = mu_arena_alloc(ev->arena, (size + 1) * sizeof(g->v[0]));
	bool ok = first && !first->het_offset && s->n_with + 1 == size && !is_outdated(outdated, s->job);
	if (ok && g->several)
		sch__overlay_init(&g->rooms, st, ev->arena);
	for (uint32_t k = 0; k < size && ok; k++) {
		struct begin *b = &g->v[g->count++];
		b->s = k ? s->with[k - 1] : s;
		b->j = sch__job(st, b->s->job);
		b->p = sch__part(st, b->s->partition);
		b->in = sch__resv(st, b->s->reservation);
		ok = begin_may(g, b) && b->j->het_offset == k && sch__het_same(b->j, first) &&
		     begin_fits(g, b, moment);
	}
	if (!ok)
		void_start(g);
	for (uint32_t k = 0; k < g->count && ok; k++)
		begin_now(ev, &g->v[k], moment);
	if (g->several)
		sch__overlay_free(&g->rooms);
	mu_map_clear(&g->extra.tally);
}

/* ---- the rest ---- */

/* True when the next pass may have another word: a newcomer does not see the licences of plans behind it, and
 * where a limit refused the place that a job found, a new plan may have taken that. */
static bool reason(struct sch_ev *ev, const Mu__ReasonSet *r)
{
	struct sch_job *j = sch__job(ev->st, r->job);
	if (!j || j->state != JOB_PENDING || !sch__waits(ev->st, j) || r->reason >= SCH_REASONS ||
	    r->reason == REASON_BeginTime)
		return false;
	bool limited = ev->st->accounts.policy.limits && ev->event->decided->n_plan &&
		       r->reason != REASON_Priority && r->reason != REASON_Resources;
	bool again = (j->reason == REASON_None && sch__rare(j)->licenses) || limited;
	sch__reason(ev->st, j, r->reason, r->detail);
	if (r->reason != REASON_None)
		j->last_sched_usec = ev->now;
	sch__touch(ev->st, &j->rec);
	return again;
}

/* Limits and quotas judge a job on the nodes that it has chosen, and beside a new plan it may choose others. A claim also binds homes. */
static bool may_change_refusals(const struct sch_state *st, const struct sch_job *planned)
{
	return sch__since(st, SCH_LEVEL_HOME_NODES) && (planned->plan_claim || st->accounts.policy.limits || st->accounts.quotas);
}

/* True when a plan that stood is another one now: what it kept may serve others. Also for any plan where GPUs are
 * shared, because the next cycle may divide them in another way, and for one that lets its job reclaim held nodes. */
static bool plan(struct sch_ev *ev, const Mu__PlanSet *p)
{
	struct sch_job *j = sch__job(ev->st, p->job);
	if (!j || j->state != JOB_PENDING || !sch__waits(ev->st, j) || p->start_usec < 0)
		return false;
	bool stood = j->plan_start_usec > 0;
	if (j->plan_claim)
		sch__note_plan_change(ev->st, j);
	sch__plan_set(ev->st, j, p->start_usec, p->nodes, p->tasks, p->n_tasks, p->gpus, p->n_gpus);
	sch__plan_set_gpus(ev->st, j, p->gpu_set, p->n_gpu_set);
	sch__plan_set_detail(ev->st, j, p->detail);
	j->plan_claim = p->claim && p->start_usec;
	if (j->plan_claim)
		sch__note_plan_change(ev->st, j);
	sch__touch(ev->st, &j->rec);
	const struct sch_part *part = p->start_usec ? sch__plan_part(ev->st, j) : NULL;
	if (part && sch__plan_lends(ev->st, j, part, p->start_usec) && sch__plan_binds(ev->st, j, p->start_usec))
		return true;
	if (may_change_refusals(ev->st, j))
		return true;
	/* The clock wakes the scheduler only for later plans. */
	if (part && p->start_usec <= ev->now + 1 && sch__since(ev->st, SCH_LEVEL_BUILTIN_REVIEW))
		return true;
	return stood || (sch__since(ev->st, SCH_LEVEL_SHARED_GPU_PLANS) && sch__has_shared_gpus(ev->st));
}

static void stop(struct sch_ev *ev, const Mu__Stop *s)
{
	struct sch_job *j = sch__job(ev->st, s->job);
	if (j && j->state == JOB_RUNNING && s->cause == END_PREEMPT && j->run->preempt_end_usec) {
		sch__preempt_end(ev, j);
	} else if (j && sch__lives(j) && s->cause != END_LAUNCH_FAILED) {
		sch__job_ending(ev, j, s->cause == END_DEADLINE ? SCH_END_DEADLINE : SCH_END_TIME_LIMIT);
		sch__job_settle(ev, j);
	} else if (j && j->state == JOB_PENDING && s->cause == END_DEADLINE) {
		sch__job_end_waiting(ev, j, JOB_DEADLINE);
	} else if (j && sch__awaits_launch_retry(j) && s->cause == END_LAUNCH_FAILED) {
		sch__end_store(ev->st, j, sch__end_decide(ev->st, j, SCH_END_LAUNCH_JOB));
		sch__job_end_waiting(ev, j, JOB_FAILED);
		sch__reason(ev->st, j, REASON_JobLaunchFailure, sch__text(j->run->end_detail));
	}
}

static void resume(struct sch_ev *ev, uint32_t id)
{
	struct sch_job *j = mu_map_get_u64(&ev->st->stopped, id);
	const struct sch_alloc *busy;
	bool all = j != NULL;
	for (uint32_t k = 0; all && k < sch__het_size(j); k++) {
		const struct sch_job *m = sch__het_part(ev->st, j, k);
		all = !m || !mu_map_get_u64(&ev->st->stopped, m->id) || sch__job_can_resume(ev->st, m, &busy);
	}
	for (uint32_t k = 0; all && k < sch__het_size(j); k++) {
		struct sch_job *m = sch__het_part(ev->st, j, k);
		if (!m || !mu_map_get_u64(&ev->st->stopped, m->id))
			continue;
		sch__touch(ev->st, &m->rec);
		sch__job_resume(ev, m);
	}
}

static void lost(struct sch_ev *ev, const Mu__NodeLost *l)
{
	struct sch_node *n = sch__node(ev->st, l->node);
	if (!n || n->row->base_state != NODE_IDLE || n->row->flags & MU_NODE_OFF)
		return;
	n->row->flags |= NODE_FLAG_NO_RESPOND;
	sch__node_give_up(ev, n, l->reason ? l->reason : SCH_NOT_RESPONDING);
}

static void hand_over(struct sch_ev *ev, const Mu__Decided *d)
{
	Mu__ClusterRow *c = ev->st->cluster;
	if (c->cursor == 0 && d->pass)
		ev->st->pass_basis = d->basis;
	if (c->cursor == 0 && sch__since(ev->st, SCH_LEVEL_PLANS)) {
		SCH_SET(c, examined_pos, d->basis);
		SCH_SET(c, examined_usec, d->now_usec);
	}
	sch__pass_clear(ev->st);
	c->pass = d->pass;
	c->cursor = d->cursor_out;
	if (!d->cursor_out)
		return;
	c->cursor_tier = d->cursor_tier;
	c->cursor_priority = d->cursor_priority;
	c->cursor_part = d->cursor_part;
	c->cursor_rank = d->cursor_rank;
	c->blocked = calloc(d->n_blocked + 1, sizeof(c->blocked[0]));
	c->taken = calloc(d->n_taken + 1, sizeof(c->taken[0]));
	c->seen = calloc(d->n_seen + 1, sizeof(c->seen[0]));
	if (!c->blocked || !c->taken || !c->seen)
		abort();
	for (; c->n_blocked < d->n_blocked; c->n_blocked++)
		c->blocked[c->n_blocked] = d->blocked[c->n_blocked];
	for (; c->n_taken < d->n_taken; c->n_taken++) {
		c->taken[c->n_taken] = sch__copy_text(d->taken[c->n_taken]);
	}
	for (; c->n_seen < d->n_seen; c->n_seen++)
		c->seen[c->n_seen] = d->seen[c->n_seen];
}

/* See sched/backfill/qos_move.h. Earlier moves of the same decision may have filled the QOS. */
static void move_to_qos(struct sch_ev *ev, const Mu__ReasonSet *r)
{
	struct sch_state *st = ev->st;
	struct sch_job *j = sch__job(st, r->job);
	if (!j || j->state != JOB_PENDING || !j->queued || r->reason >= SCH_REASONS)
		return;
	const Mu__JobSpec *spec = sch__spec_open(j->spec, ev->arena);
	struct sch_qos_choice choice = sch__qos_choice(st, spec);
	bool listed = false;
	for (uint32_t i = 0; i < choice.count; i++)
		listed = listed || sch__same(choice.qos[i]->row->name, r->qos);
	if (!listed || !sch__limit_may_join(st, j, r->qos))
		return;
	sch__queue_out(st, j);
	sch__job_part_refs(st, j, -1);
	sch__str_set(st, &j->qos, r->qos);
	sch__job_part_refs(st, j, 1);
	sch__queue_in(st, j);
	sch__job_rank(ev, j, j->priority_fixed ? j->priority : sch__priority_plain(st, j, spec), false);
	sch__reason(st, j, r->reason, NULL);
}

/* Changed plans and reasons lead to another cycle. If they keep changing each other, the cycles pause until the next
 * event instead of filling the log. No row depends on this. WAKE_BEFORE is wake_pos from before the decision. */
static void limit_self_wakes(struct sch_state *st, const Mu__Decided *d, uint64_t wake_before)
{
	enum { CYCLES_MAX = 16 };

	if (wake_before != st->self_wake_pos)
		st->self_wake_pass = d->pass;
	if (d->pass - st->self_wake_pass >= CYCLES_MAX)
		st->wake_pos = wake_before;
	st->self_wake_pos = st->wake_pos;
}

int sch__evolve_decided(struct sch_ev *ev)
{
	const Mu__Decided *d = ev->event->decided;
	const Mu__ClusterRow *c = ev->st->cluster;
	bool next = c->cursor ? d->pass == c->pass : d->pass == c->pass + 1;
	if (d->basis > c->entries || d->cursor_in != c->cursor || !next) {
		sch__wake(ev->st);
		return mu_fail(&ev->err, MU_EVOID,
			       "The decision belongs to pass %llu, not to the one that is due",
			       (unsigned long long)d->pass);
	}
	uint64_t wake = ev->st->wake_pos, starts_void = c->starts_void, change = c->change_pos;
	int64_t limits = c->limits_usec;
	struct outdated outdated = {.st = ev->st, .basis = d->basis};
	find_void_preemptions(&outdated, d);
	for (size_t i = 0; i < d->n_lost; i++)
		lost(ev, d->lost[i]);
	if (d->n_lost)
		sch__freeze_review(ev);
	for (size_t i = 0; i < d->n_stop; i++)
		if (!is_outdated(&outdated, d->stop[i]->job))
			stop(ev, d->stop[i]);
	for (size_t i = 0; i < d->n_preempt; i++)
		if (!is_outdated(&outdated, d->preempt[i]->by))
			sch__preempted(ev, d->preempt[i]);
	for (size_t i = 0; i < d->n_idle_gpus; i++)
		sch__idle_gpus_decided(ev, d->idle_gpus[i]);
	/* A start is held to what a partition may have of a node; who goes on needs only its own CPUs. */
	for (size_t i = 0; i < d->n_start; i++)
		start(ev, d->start[i], d->now_usec, &outdated);
	for (size_t i = 0; i < d->n_resume; i++)
		resume(ev, d->resume[i]);
	for (size_t i = 0; i < d->n_borrowers; i++)
		mark_above_quota(ev->st, sch__job(ev->st, d->borrowers[i]));
	for (size_t i = 0; i < d->n_homes; i++)
		set_homes(ev->st, d->homes[i]);
	bool moved = d->n_homes > 0;
	for (size_t i = 0; i < d->n_reason; i++)
		if (!is_outdated(&outdated, d->reason[i]->job))
			moved = reason(ev, d->reason[i]) || moved;
	for (size_t i = 0; i < d->n_plan; i++)
		if (!is_outdated(&outdated, d->plan[i]->job))
			moved = plan(ev, d->plan[i]) || moved;
	for (size_t i = 0; i < d->n_reason; i++) {
		if (d->reason[i]->qos && sch__since(ev->st, SCH_LEVEL_QOS_CHOICE) &&
		    !is_outdated(&outdated, d->reason[i]->job)) {
			move_to_qos(ev, d->reason[i]);
			moved = true;
		}
	}
	bool changes_runs = d->n_start || d->n_stop || d->n_preempt || d->n_resume || d->n_lost;
	changes_runs = sch__services_decided(ev, d) || changes_runs;
	mu_map_clear(&outdated.preemptors);
	sch__changes_decided(ev->st, d);
	hand_over(ev, d);
	if (outdated.is_met) {
		sch__wake(ev->st);
	} else if (moved) {
		sch__wake_for_changes(ev->st);
		if (!changes_runs)
			limit_self_wakes(ev->st, d, wake);
	} else if (c->starts_void == starts_void && !changes_runs) { /* Reasons and first plans change nothing for the next pass. */
		ev->st->wake_pos = wake;
		ev->st->cluster->limits_usec = limits;
		SCH_SET(ev->st->cluster, change_pos, change);
	}
	return 0;
}
