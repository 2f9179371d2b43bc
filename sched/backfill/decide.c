/* sched/backfill/decide.c: one slice of a pass: from State to a Decided event, and nothing else changes.
 *
 * Jobs are visited by partition tier, then as precedence.c says. A job that does not fit stops its partition,
 * and keeps the partition's nodes from partitions that share them; a job that can never run as things are
 * (limits, constraints, nodes down) stops nobody. What fits is put into an overlay, so that the next job sees
 * it taken. When the steps or bytes of the slice are used up, the place, the stopped partitions and the kept
 * nodes go into the event: the next slice goes on from State alone.
 *
 * With sched/backfill a job that does not fit stops nobody: the first of them get a planned start, and the
 * jobs behind may start where they are gone again, or out of the way, before every planned start. A plan
 * stands in State until its job starts. What keeps it from moving later: whoever starts or is planned
 * respects every plan that stands, also of jobs behind it; only a job that no pass has seen yet may push
 * those behind it. A plan moves earlier when something became free, and gives up its old place only then. */
#include "sched/apply/due.h"
#include "sched/backfill/capacity.h"
#include "sched/backfill/expedite.h"
#include "sched/backfill/pass.h"
#include "sched/backfill/pass_preempt.h"
#include "sched/backfill/pass_qos.h"
#include "sched/backfill/pass_start.h"
#include "sched/backfill/promise.h"
#include "sched/backfill/together.h"
#include "sched/policy/limit.h"
#include "sched/select/choose.h"
#include "sched/select/company.h"
#include "sched/select/filter.h"
#include "sched/select/line_search.h"
#include "sched/select/need.h"
#include "sched/select/place.h"
#include "sched/select/timeline.h"
#include "sched/select/veil.h"
#include "sched/state/array.h"
#include "sched/state/demand.h"
#include "sched/state/het_lookup.h"
#include "sched/node/timeouts.h"
#include "sched/state/plan.h"
#include "sched/state/precedence.h"
#include "sched/state/queue.h"
#include "sched/state/recovery.h"
#include "sched/state/resv.h"
#include "sched/state/tally.h"
#include "sched/state/work.h"

/* ---- silence and limits ---- */

/* Applying the loss of a node or the end of a job takes far longer than deciding it. */
enum { STEPS_PER_CHANGED_ROW = 50 };

static void lose_nodes(struct sch_pass *p)
{
	const struct sch_state *st = p->st;
	const Mu__Config *c = sch__conf(st);
	int64_t timeout = (c->has_slurmd_timeout_sec ? c->slurmd_timeout_sec : 300) * SCH_USEC,
		now = st->cluster->now_usec;
	int64_t due = sch__silence_due(st);
	for (uint32_t i = 0; due && due <= now && i < st->node_count && !sch__pass_exhausted(p); i++) {
		struct sch_node *n = st->node[i];
		int64_t heard = n->silent_key > 0 ? n->silent_key : st->cluster->heard_usec;
		if (!n->silent_key)
			continue;
		if (heard < sch__silence_start(st))
			heard = sch__silence_start(st);
		p->steps++;
		if (heard + timeout > now)
			continue;
		Mu__NodeLost *l = mu_arena_alloc(p->arena, sizeof(*l));
		mu__node_lost__init(l);
		l->node = n->row->name;
		l->reason = (char *)SCH_NOT_RESPONDING;
		sch__pass_add(p, &p->lost, l, strlen(l->node) + 24);
		mu_bits_clear(&p->avail, n->rank);
		p->steps += (uint64_t)(1 + n->hold_count) * STEPS_PER_CHANGED_ROW;
	}
}

static void stop(struct sch_pass *p, const struct sch_job *j, uint32_t cause)
{
	Mu__Stop *s = mu_arena_alloc(p->arena, sizeof(*s));
	mu__stop__init(s);
	SCH_SET(s, job, j->id);
	SCH_SET(s, cause, cause);
	sch__pass_add(p, &p->stop, s, 10);
	p->steps += STEPS_PER_CHANGED_ROW;
}

static void stop_jobs(struct sch_pass *p)
{
	const uint8_t *key = NULL;
	size_t len = 0;
	const struct sch_state *st = p->st;
	for (struct sch_job *j = mu_map_seek(&st->due, NULL, 0, 0, &key, &len);
	     j && j->due_key <= st->cluster->now_usec && !sch__pass_exhausted(p);
	     j = mu_map_seek(&st->due, key, len, 1, &key, &len)) {
		bool preempted = j->run && j->run->preempt_end_usec == j->due_key;
		stop(p, j, j->state == JOB_PENDING ? END_DEADLINE : preempted ? END_PREEMPT : END_TIME_LIMIT);
		p->steps++;
	}
}

/* Once a pass. Those for whom the slice has no room are the next pass's, which the ends make due. */
static void stop_spent(struct sch_pass *p)
{
	const struct mu_map *running = &p->st->running;
	const uint8_t *key = NULL;
	size_t len = 0;
	if (p->st->cluster->cursor || !sch__limits_spent(p->st))
		return;
	for (const struct sch_job *j = mu_map_seek(running, NULL, 0, 0, &key, &len);
	     j && p->bytes < SCH_SLICE_BYTES; j = mu_map_seek(running, key, len, 1, &key, &len), p->steps++)
		if (sch__limit_spent(p->st, j))
			stop(p, j, END_TIME_LIMIT);
}

/* ---- reasons ---- */

static void set_reason(struct sch_pass *p, const struct sch_lane *l, struct sch_job *j, uint32_t reason,
		       const char *detail)
{
	/* One partition speaks for a job, the first it named, and so does the first component. */
	for (uint32_t k = 0; k < sch__het_size(j) && sch__first_part(p->st, j) == l->part; k++)
		sch__pass_reason(p, sch__het_part(p->st, j, k), reason, detail);
}

/* ---- starts ---- */

/* Whole cores and whole nodes can be more than was asked for: limits count what is held. */
static bool over_limit(struct sch_pass *p, const struct sch_lane *l, struct sch_job *j, Mu__AllocNode **row,
		       size_t count)
{
	struct sch_demand d;
	if (!p->st->accounts.policy.limits)
		return false;
	sch__demand_rows(p->st, j, l->part, row, count, &d);
	uint32_t reason = sch__limit_start(p->st, j, l->part, &d, j->time_limit_sec, &p->extra);
	if (reason)
		set_reason(p, l, j, reason, NULL);
	else
		sch__limit_note(p->st, j, l->part, &d, j->time_limit_sec, 1, &p->extra);
	return reason != REASON_None;
}

/* False when a limit of accounts forbids it after all. */
static bool start(struct sch_pass *p, struct sch_lane *l, struct sch_attempt *a, struct sch_job *j,
		  uint32_t count)
{
	Mu__Start *s = sch__pass_cut(p, a, j, count);
	if (over_limit(p, l, j, s->alloc, count))
		return false;
	sch__pass_take(p, a, j, s);
	sch__fold_allocs(s, p->arena);
	bool planned = sch__pass_plan_of(p, j) != 0;
	sch__pass_take_task(p, j, s);
	sch__pass_add(p, &p->start, s, mu__start__get_packed_size(s) + 4);
	p->given_up += planned;
	if (p->line)
		sch__line_lic(p->line, j, p->st->cluster->now_usec,
			      p->st->cluster->now_usec + sch__span(sch__pass_limit_of(p, j, a->part)), false);
	if (planned && p->line) {
		count = sch__plan_picks(p->st, j, p->arena, p->pick);
		sch__line_unplan(p->line, j, p->pick, count);
		p->moves++;
	}
	return true;
}

/* ---- one visit ---- */

static void reserve(struct sch_pass *p, struct sch_attempt *a, struct sch_job *j)
{
	bool first_plan = !sch__pass_plan_of(p, j) && sch__pass_may_plan(p, j, a->part, 0, false);
	if (!first_plan || !sch__capacity_out_of_reach(p, a->part, j))
		sch__pass_reserve(p, a, j);
}

/* Nodes that a job needs by name are all that it keeps from others; otherwise it stops its partition. */
static void block(struct sch_pass *p, struct sch_lane *l, struct sch_attempt *a, struct sch_job *j,
		  bool claimed)
{
	bool named = mu_bits_next(&a->required, 0) != UINT32_MAX;
	bool behind = mu_bits_intersects(named ? &a->required : &a->nodes, &p->kept);
	bool by_name = j->shape->required && mu_bits_count(&a->required) >= j->shape->nodes_min;
	if (sch__resv_confines(p->st, p->in))
		by_name = true; /* In a reservation it keeps that one's nodes. */
	const struct mu_bits *keep = !by_name ? &l->part->nodes : named ? &a->required : &p->in->nodes;
	behind = behind || l->blocked;
	set_reason(p, l, j, behind ? REASON_Priority : REASON_Resources, NULL);
	bool mine = sch__first_part(p->st, j) == l->part && !claimed;
	if (mine && (!behind || p->st->config.backfill || j->plan_claim))
		reserve(p, a, j);
	else if (mine)
		sch__pass_drop_plan(p, j);
	if (mine)
		sch__capacity_count_waiting(p, l->part);
	if (by_name || !l->blocked)
		mu_bits_or(&p->kept, keep);
	if (!p->st->config.backfill)
		mu_bits_andnot(&p->avail, keep);
	if (by_name)
		mu_bits_or(&p->named, keep);
	if (by_name || l->blocked)
		return;
	l->blocked = true;
	l->blocked_key = l->head_key;
	l->blocker = j;
}

/* It does not fit: perhaps others give way to it. True when it starts by that. */
static bool give_way(struct sch_pass *p, struct sch_lane *l, struct sch_attempt *a, struct sch_job *j)
{
	uint32_t count = 0;
	bool stands_behind =
	    !p->st->config.backfill && (l->blocked || mu_bits_intersects(&a->nodes, &p->kept));
	enum sch_hunt found = stands_behind ? SCH_HUNT_NOTHING : sch__pass_preempt(p, a, j, &count);
	p->limit_sec = 0;
	if (found == SCH_HUNT_START)
		return start(p, l, a, j, count);
	block(p, l, a, j, found == SCH_HUNT_CLAIM);
	return false;
}

/* Below level 4, a plan outlives changes to its job. True if a search among the nodes of p->pick takes them all, for
 * the same totals. */
static bool picks_match_request(struct sch_pass *p, const struct sch_attempt *a, uint32_t count)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};
	struct sch_pick *found = mu_arena_alloc(p->arena, (p->st->node_count + 1) * sizeof(*found));
	int64_t tasks = 0, gpus = 0;
	for (uint32_t i = 0; i < count; i++)
		mu_bits_set(&nodes, p->pick[i].node->rank);
	if (sch__choose(&a->need, &p->overlay, &nodes, &a->required, NULL, &p->steps, found) != count)
		return false;
	for (uint32_t i = 0; i < count; i++) {
		tasks += (int64_t)found[i].tasks - p->pick[i].tasks;
		gpus += (int64_t)found[i].gpus - p->pick[i].gpus;
	}
	return !tasks && !gpus;
}

/* Where CPUs are shared, a search assumes that the job takes the most it could of each node, and so may fail although
 * the planned tasks fit. */
static uint32_t planned_shared_nodes(struct sch_pass *p, const struct sch_attempt *a, const struct sch_job *j,
				     const struct mu_bits *candidates, int64_t until_usec)
{
	if (a->need.share_full <= 1 || a->part != sch__first_part(p->st, j))
		return 0;
	uint32_t count = sch__pass_own_places(p, a, j, candidates, p->st->cluster->now_usec, until_usec);
	return count && picks_match_request(p, a, count) ? count : 0;
}

/* How many nodes of p->pick the job gets now for LIMIT_SEC; 0: it does not fit. */
static uint32_t choose_for(struct sch_pass *p, struct sch_attempt *a, struct sch_job *j, int64_t limit_sec)
{
	int64_t now = p->st->cluster->now_usec, length = sch__length(limit_sec);
	if (p->in)
		length = sch__resv_length(p->st, p->in, now, length);
	int64_t until = now + length;
	/* Its plan is for its first partition. Where its priority is higher, it passes the plans of jobs behind it. */
	bool ahead = sch__priority_in(p->st, j, a->part) > j->priority;
	bool newcomer = ahead || sch__outranks(p->st, j, p->last) ||
			(j->reason == REASON_None && p->last && !sch__behind(p->st, j, p->last));
	int64_t planned = sch__pass_plan_of(p, j);
	/* Sees every plan, and what reservations keep is the same for all of its kind. */
	bool plain = !planned && !newcomer && !p->st->resvs.count && !j->licenses;
	if (planned && planned <= now) /* It may have its promised place, come what may behind. */
		until = planned + length > now ? planned + length : now + 1;
	if (a->failed || (plain && a->failed_usec && length >= a->failed_usec && a->failed_moves == p->moves))
		return 0;
	struct mu_bits candidates = {0};
	uint32_t count;
	mu_bits_copy(&candidates, &a->nodes);
	mu_bits_and(&candidates, &p->avail);
	p->steps += candidates.words / 16;
	bool masked =
	    p->st->resvs.count && (sch__resv_mask(p->st, p->in, now, now + length, &candidates) || p->veiled);
	a->need.packing = !p->st->config.first_fit && sch__since(p->st, SCH_LEVEL_TASK_LAYOUT);
	if (p->line && p->line->span_count && (p->st->config.backfill || p->claims)) {
		sch__pass_look_as(p, j);
		p->line->above_only = p->line->above_only || ahead;
		p->line->me_in = ahead ? a->part : NULL;
		until = sch__pass_past_claims(p, j, until);
		count = sch__line_choose(p->line, &a->need, &candidates, &a->required, now, until, p->pick);
		if (!count && planned && planned <= now)
			count = planned_shared_nodes(p, a, j, &candidates, until);
		p->line->me_in = NULL;
		if (count && a->need.near && !sch__pass_near_now(p, a, count))
			count = 0;
		if (!count && plain) {
			a->failed_usec = length;
			a->failed_moves = p->moves;
		}
	} else {
		count = sch__choose(&a->need, &p->overlay, &candidates, &a->required,
				    masked ? NULL : &a->hint, &p->steps, p->pick);
		a->failed = !count && !masked;
	}
	a->need.packing = false;
	mu_bits_free(&candidates);
	return count;
}

/* The minutes that are left of J's reservation, in seconds, where only --time-min lets it in; else 0. */
static int64_t resv_rest_sec(const struct sch_pass *p, const struct sch_attempt *a, const struct sch_job *j)
{
	if (!p->in || !j->resv_want || !j->limit_given)
		return 0;
	int64_t left = (sch__resv_job_end(p->st, p->in) - p->st->cluster->now_usec) / SCH_USEC / 60 * 60;
	return sch__job_limit_may(j, a->part, left) ? left : 0;
}

/* As choose_for, for its limit or, where --time-min allows it, for the longest of shorter ones, to the
 * minute. */
static uint32_t choose_longest(struct sch_pass *p, struct sch_attempt *a, struct sch_job *j)
{
	int64_t rest = resv_rest_sec(p, a, j);
	int64_t most = rest ? rest : sch__job_limit_in(j, a->part), least = j->time_min_sec;
	uint32_t count = choose_for(p, a, j, most);
	p->limit_sec = count ? rest : 0;
	if (count || a->failed || !p->st->config.backfill || !sch__job_limit_may(j, a->part, least) ||
	    !choose_for(p, a, j, least))
		return count;
	int64_t over = most < 0 ? least + p->st->config.bf_window_usec / SCH_USEC : most;
	while (over - least > 60) {
		int64_t mid = over - least < 120 ? least + 60 : least + (over - least) / 120 * 60;
		if (choose_for(p, a, j, mid))
			least = mid;
		else
			over = mid;
	}
	p->limit_sec = least;
	return choose_for(p, a, j, least);
}

static uint32_t choose_at_most(struct sch_pass *p, const struct sch_attempt *a, struct sch_job *j,
			       uint32_t nodes)
{
	struct sch_attempt fewer = {
	    .part = a->part, .need = a->need, .nodes = a->nodes, .required = a->required};
	fewer.need.max_nodes = nodes;
	return choose_longest(p, &fewer, j);
}

/* As choose_longest, on fewer nodes where the job names a range and the limits of accounts ask for it. */
static uint32_t choose_now(struct sch_pass *p, struct sch_attempt *a, struct sch_job *j)
{
	uint32_t count = choose_longest(p, a, j), low = j->shape->nodes_min, over = count, best = 0;
	if (count <= low || !j->shape->nodes_max || sch__pass_allowed(p, a, j, count))
		return count;
	while (low < over) {
		uint32_t middle = low + (over - low) / 2;
		count = choose_at_most(p, a, j, middle);
		if (count && !sch__pass_allowed(p, a, j, count)) {
			over = middle;
			continue;
		}
		best = count ? middle : best;
		low = middle + 1;
	}
	return best ? choose_at_most(p, a, j, best) : choose_longest(p, a, j);
}

static void drop_own_plan(struct sch_pass *p, const struct sch_lane *l, const struct sch_job *j)
{
	if (sch__first_part(p->st, j) == l->part)
		sch__pass_drop_plan(p, j);
}

/* ---- reservations and licences ---- */

/* Starts J in IN (NULL: in none) if it can now; else *why may say what is in the way beside room. */
static bool try_in(struct sch_pass *p, struct sch_lane *l, struct sch_attempt *a, struct sch_job *j,
		   const struct sch_resv *in, uint32_t *why, bool *ret_started)
{
	struct sch_veil veil = {0};
	int64_t now = p->st->cluster->now_usec, length = sch__length(sch__job_limit_in(j, a->part));
	p->in = in;
	int64_t rest = resv_rest_sec(p, a, j);
	uint32_t reason = sch__resv_reason(p->st, j, in, now, rest ? rest * SCH_USEC : length), count = 0;
	length = sch__resv_length(p->st, in, now, length);
	if (!reason && j->licenses) {
		sch__pass_line(p);
		sch__pass_look_as(p, j);
		reason = sch__line_licences(p->line, now, now + length) ? REASON_None : REASON_Licenses;
	}
	if (!reason) {
		sch__veil_on(&veil, &p->overlay, p->arena, in, now, now + length);
		p->veiled = sch__resv_parts(p->st);
		if (p->line)
			p->line->veiled = p->veiled;
		count = choose_now(p, a, j);
		*ret_started = count && start(p, l, a, j, count);
		sch__veil_off(&veil);
		p->veiled = false;
		if (p->line)
			p->line->veiled = false;
	}
	if (rest && !count && !reason) /* Plans and preemption know only its whole limit. */
		reason = REASON_Reservation;
	*why = *why ? *why : reason;
	return count > 0;
}

/* True when the job, or a task of it, starts. */
static bool visit_reserved(struct sch_pass *p, struct sch_lane *l, struct sch_attempt *a, struct sch_job *j)
{
	const struct sch_resv **choice =
	    mu_arena_alloc(p->arena, (p->st->resvs.count + 1) * sizeof(const struct sch_resv *));
	uint32_t n = sch__resv_choices(p->st, j, choice), why = n ? REASON_None : REASON_Reservation;
	bool first = sch__first_part(p->st, j) == l->part, started = false;
	p->steps += p->st->resvs.count;
	for (uint32_t i = 0; i < n; i++) {
		if (!choice[i]) /* It does not wait for a magnetic one, which it never asked for. */
			why = REASON_None;
		if (try_in(p, l, a, j, choice[i], &why, &started))
			return started;
	}
	const char *kept = NULL;
	if (!why)
		kept = sch__resv_kept(p->st, &a->need, a->part, &a->nodes, &a->required, p->in,
				      sch__length(sch__job_limit_in(j, a->part)));
	if (kept || why) {
		set_reason(p, l, j,
			   why	   ? why
			   : p->in ? REASON_Reservation
				   : REASON_ReqNodeNotAvail,
			   p->in ? NULL : kept);
		if (first && (why == REASON_Licenses || (kept && !p->in)))
			reserve(p, a, j);
		else
			drop_own_plan(p, l, j);
		return false;
	}
	return give_way(p, l, a, j);
}

/* ---- limits ---- */

static bool limits_nodes(uint32_t reason)
{
	return reason == REASON_AssocGrpNodeLimit || reason == REASON_QOSGrpNodeLimit ||
	       reason == REASON_QOSMaxNodePerUserLimit || reason == REASON_QOSMaxNodePerAccount;
}

/* J may not have as many new nodes as it needs, but it may join its group where that runs already. It is
 * promised nothing, and nobody gives way to it. True when it found places: it starts there, or has its
 * reason. */
static bool join_group(struct sch_pass *p, struct sch_lane *l, struct sch_job *j, bool *ret_started)
{
	struct sch_attempt *a = sch__pass_attempt(p, j, l->part);
	struct sch_attempt own = {.part = a->part, .need = a->need, .required = a->required};
	int64_t more = a->reason ? -1 : sch__limit_nodes(p->st, j, l->part, &p->extra, &own.nodes);
	const struct sch_resv **choice =
	    mu_arena_alloc(p->arena, (p->st->resvs.count + 1) * sizeof(choice[0]));
	uint32_t n = more < 0 ? 0 : sch__resv_choices(p->st, j, choice), why = REASON_None;
	bool found = false;
	p->steps += mu_bits_count(&own.nodes);
	mu_bits_and(&own.nodes, &a->nodes);
	for (uint32_t i = 0; i < n && !found; i++)
		found = try_in(p, l, &own, j, choice[i], &why, ret_started) ||
			(more && try_in(p, l, a, j, choice[i], &why, ret_started));
	mu_bits_free(&own.nodes);
	return found;
}

/* True when the job, or a task of it, starts. */
static bool try(struct sch_pass *p, struct sch_lane *l, struct sch_job *j)
{
	p->steps++;
	if (j->het_count)
		return sch__pass_together(p, l, j);
	if (sch__pass_move_to_best_qos(p, l, j))
		return false;
	uint32_t never = sch__pass_never(p, l->part, j);
	bool no_id = j->tasks && p->ids >= sch__ids_left(p->st), started = false;
	if (never) {
		if (no_id || !limits_nodes(never) || !join_group(p, l, j, &started))
			set_reason(p, l, j, never, NULL);
		drop_own_plan(p, l, j);
		return started;
	}
	if (no_id) {
		set_reason(p, l, j, REASON_JobArrayTaskLimit, "all job ids are used");
		drop_own_plan(p, l, j);
		return false;
	}
	struct sch_attempt *a = sch__pass_attempt(p, j, l->part);
	if (a->reason) {
		set_reason(p, l, j, a->reason, a->detail);
		drop_own_plan(p, l, j);
		return false;
	}
	p->in = NULL;
	if (p->st->resvs.count || j->licenses)
		return visit_reserved(p, l, a, j);
	uint32_t count = choose_now(p, a, j);
	if (count)
		return start(p, l, a, j, count);
	return give_way(p, l, a, j);
}

/* True when tasks of an array are left for the next slice. */
static bool visit(struct sch_pass *p, struct sch_lane *l, struct sch_job *j)
{
	if (sch__pass_all_taken(p, j))
		return false;
	if (sch__work_withholds(p->st, j)) {
		p->steps++;
		return false;
	}
	for (uint32_t k = 0; k < sch__het_size(j); k++) {
		const struct sch_job *m = sch__het_part(p->st, j, k);
		if (m->due_key && m->due_key <= p->st->cluster->now_usec)
			return false; /* Past its deadline: stopped by this same decision. */
	}
	if (sch__resume_is_expediting(j)) {
		sch__expedite_enter(p, j, l->part, false);
		try(p, l, j);
		sch__expedite_leave(p, j);
		return false;
	}
	while (try(p, l, j)) {
		if (sch__pass_all_taken(p, j))
			return false;
		if (sch__pass_exhausted(p))
			return true;
	}
	return false;
}

/* ---- the walk ---- */

/* Nothing more can come of a partition that is blocked, has its plans and no node with anything free. */
static bool hopeless(const struct sch_pass *p, const struct sch_lane *l)
{
	if (!l->blocked || !p->st->config.backfill)
		return l->blocked;
	if (p->last && p->last->queue_key > l->seen_key)
		return false; /* A plan may have to go. */
	return p->reserved >= p->st->config.bf_max_job && !mu_bits_intersects(&l->part->nodes, &p->avail);
}

static void step_lane(const struct sch_pass *p, struct sch_lane *l)
{
	if (hopeless(p, l))
		l->head = NULL;
	else
		sch__lane_advance(l);
}

/* Where the lane begins: at its first job, or where the last slice stopped. */
static void open_lane(struct sch_pass *p, struct sch_lane *l)
{
	const Mu__ClusterRow *c = p->st->cluster;
	uint64_t from = 0;
	if (c->cursor && l->tier > c->cursor_tier)
		return;
	if (c->cursor && l->tier == c->cursor_tier)
		from = sch__cursor_key(p->st) + (l - p->lane < c->cursor_part);
	mu_map_walk_from_u64(&l->queue, &l->part->queue, from);
	step_lane(p, l);
}

static void open_lanes(struct sch_pass *p)
{
	const struct sch_state *st = p->st;
	const Mu__ClusterRow *c = st->cluster;
	p->lane = mu_arena_alloc(p->arena, (st->part_count + 1) * sizeof(p->lane[0]));
	p->lane_count = st->part_count;
	for (uint32_t i = 0; i < st->part_count; i++)
		p->lane[i] = (struct sch_lane){.part = st->part[i],
					       .tier = sch__tier(st->part[i]),
					       .seen_key = i < c->n_seen ? c->seen[i] : 0};
	for (size_t i = 0; i + 1 < c->n_blocked; i += 2) {
		struct sch_job *j = sch__job(st, c->blocked[i + 1]);
		if (c->blocked[i] >= st->part_count)
			continue;
		struct sch_lane *l = &p->lane[c->blocked[i]];
		l->blocked = true;
		l->blocker = j && j->queued ? j : NULL;
		l->blocked_key = l->blocker ? sch__queue_key_in(st, j, l->part) : 0;
		mu_bits_or(&p->kept, &l->part->nodes);
		if (!st->config.backfill)
			mu_bits_andnot(&p->avail, &l->part->nodes);
	}
	for (size_t i = 0; i < c->n_taken; i++) {
		const struct sch_node *n = sch__node(st, c->taken[i]);
		if (!n)
			continue;
		mu_bits_set(&p->named, n->rank);
		mu_bits_set(&p->kept, n->rank);
		if (!st->config.backfill)
			mu_bits_clear(&p->avail, n->rank);
	}
	for (uint32_t i = 0; i < p->lane_count; i++)
		if (p->lane[i].part->state == SCH_PART_UP || p->lane[i].part->state == SCH_PART_DRAIN)
			open_lane(p, &p->lane[i]);
}

static struct sch_lane *next_lane(struct sch_pass *p)
{
	struct sch_lane *best = NULL;
	for (uint32_t i = 0; i < p->lane_count; i++) {
		struct sch_lane *l = &p->lane[i];
		if (l->head && (!best || l->tier > best->tier ||
				(l->tier == best->tier && l->head_key < best->head_key)))
			best = l;
	}
	return best;
}

/* ---- jobs that nobody visits ---- */

/* Behind a job that stopped its partition everyone waits for Priority. */
static bool fill_behind(struct sch_pass *p, struct sch_lane *l)
{
	uint64_t key = 0, after = l->seen_key > l->blocked_key ? l->seen_key : l->blocked_key;
	for (struct sch_job *j = mu_map_next_u64(&l->part->unsettled, after ? after + 1 : 0, &key); j;
	     j = mu_map_next_u64(&l->part->unsettled, key + 1, &key)) {
		if (sch__pass_exhausted(p))
			return false;
		p->steps++;
		if (sch__pass_all_taken(p, j))
			continue;
		set_reason(p, l, j, REASON_Priority, NULL);
		/* Without backfill only the first has a plan: this one was overtaken. */
		for (uint32_t k = 0; !p->st->config.backfill && !j->plan_claim && k < sch__het_size(j); k++)
			sch__pass_drop_plan(p, sch__het_part(p->st, j, k));
	}
	return true;
}

/* False if nothing is left that could have given J its reason. */
static bool has_own_obstacle(struct sch_pass *p, const struct sch_lane *l, struct sch_job *j)
{
	if (j->het_count || j->resv_want || j->reason == REASON_Licenses || sch__pass_never(p, l->part, j))
		return true;
	struct sch_attempt *a = sch__pass_attempt(p, j, l->part);
	return a->reason || sch__resv_kept(p->st, &a->need, a->part, &a->nodes, &a->required, NULL,
					   sch__length(sch__job_limit_in(j, a->part)));
}

/* Without backfill, no cycle visits the jobs behind the one that stops the partition. Of the first of them, those whose
 * limit, drained node or reservation is gone now wait for Priority. */
static void renew_reasons_behind(struct sch_pass *p, struct sch_lane *l)
{
	uint64_t key = l->seen_key > l->blocked_key ? l->seen_key : l->blocked_key;
	for (uint32_t n = 0; n < SCH_FULL_VISITS && p->bytes < SCH_SLICE_BYTES; n++) {
		struct sch_job *j = mu_map_next_u64(&l->part->queue, key + 1, &key);
		if (!j)
			return;
		if (j->reason == REASON_Priority || !sch__reason_settled(j->reason) || j->plan_claim ||
		    sch__first_part(p->st, j) != l->part || sch__pass_taken(p, j) || has_own_obstacle(p, l, j))
			continue;
		set_reason(p, l, j, REASON_Priority, NULL);
		sch__pass_drop_plan(p, j);
	}
}

/* Nobody starts in a partition that is down or inactive. */
static bool fill_closed(struct sch_pass *p, struct sch_lane *l)
{
	uint32_t reason = l->part->state == SCH_PART_DOWN ? REASON_PartitionDown : REASON_PartitionInactive;
	uint64_t key = 0;
	if (l->part->by_reason[reason] == l->part->first_count)
		return true;
	for (struct sch_job *j = mu_map_next_u64(&l->part->queue, 0, &key); j;
	     j = mu_map_next_u64(&l->part->queue, key + 1, &key)) {
		if (sch__pass_exhausted(p))
			return false;
		if (j->reason == reason || sch__first_part(p->st, j) != l->part)
			continue; /* Not counted: the next slice comes by here again. */
		p->steps++;
		if (!sch__pass_all_taken(p, j))
			set_reason(p, l, j, reason, NULL);
	}
	return true;
}

static bool fill(struct sch_pass *p)
{
	bool done = true;
	for (uint32_t i = 0; i < p->lane_count && done; i++) {
		struct sch_lane *l = &p->lane[i];
		if (l->part->state == SCH_PART_DOWN || l->part->state == SCH_PART_INACTIVE)
			done = fill_closed(p, l);
		else if (l->blocked)
			done = fill_behind(p, l);
	}
	for (uint32_t i = 0; i < p->lane_count && done && !p->st->config.backfill; i++)
		if (p->lane[i].blocked && sch__since(p->st, SCH_LEVEL_REQUESTS))
			renew_reasons_behind(p, &p->lane[i]);
	return done;
}

/* ---- the slice ---- */

/* Past the last job: only the jobs that nobody visits are left. */
#define CURSOR_FILL UINT32_MAX

/* The next slice goes on at the head of L; NULL: past the last job. */
static void hand_over(struct sch_pass *p, const struct sch_lane *l)
{
	Mu__Decided *d = p->d;
	SCH_SET(d, cursor_out, l ? l->head->id : CURSOR_FILL);
	if (l) {
		SCH_SET(d, cursor_part, (uint32_t)(l - p->lane));
		SCH_SET(d, cursor_tier, l->tier);
		SCH_SET(d, cursor_rank, sch__preempt_rank(p->st, l->head));
		SCH_SET(d, cursor_priority, sch__priority_in(p->st, l->head, l->part));
	}
	d->blocked = mu_arena_alloc(p->arena, (2 * p->lane_count + 1) * sizeof(d->blocked[0]));
	for (uint32_t i = 0; i < p->lane_count; i++)
		if (p->lane[i].blocked) {
			d->blocked[d->n_blocked++] = i;
			d->blocked[d->n_blocked++] = p->lane[i].blocker ? p->lane[i].blocker->id : 0;
		}
	d->seen = mu_arena_alloc(p->arena, (p->lane_count + 1) * sizeof(d->seen[0]));
	for (; d->n_seen < p->lane_count; d->n_seen++)
		d->seen[d->n_seen] = p->lane[d->n_seen].seen_key;
	d->taken = mu_arena_alloc(p->arena, (mu_bits_count(&p->named) + 1) * sizeof(d->taken[0]));
	for (uint32_t r = mu_bits_next(&p->named, 0); r != UINT32_MAX; r = mu_bits_next(&p->named, r + 1))
		d->taken[d->n_taken++] = p->st->by_rank[r]->row->name;
}

/* Jobs for which others gave way go before everyone: what was freed for them is theirs. */
static void start_claims(struct sch_pass *p)
{
	uint64_t id = 0;
	for (struct sch_job *j = p->claims ? mu_map_next_u64(&p->st->plans, 0, &id) : NULL; j;
	     j = mu_map_next_u64(&p->st->plans, id + 1, &id)) {
		struct sch_lane *l = p->lane;
		if (sch__work_withholds(p->st, j))
			continue;
		if (!j->plan_claim || !j->queued || sch__pass_taken(p, j) || p->st->resvs.count || j->licenses)
			continue;
		while (l < p->lane + p->lane_count && l->part != sch__first_part(p->st, j))
			l++;
		bool open = l < p->lane + p->lane_count &&
			    (l->part->state == SCH_PART_UP || l->part->state == SCH_PART_DRAIN);
		if (open && j->het_count) {
			sch__pass_together_claimed(p, l, j);
			continue;
		}
		struct sch_attempt *a =
		    open && !sch__pass_never(p, l->part, j) ? sch__pass_attempt(p, j, l->part) : NULL;
		p->in = NULL;
		uint32_t count = a && !a->reason ? choose_now(p, a, j) : 0;
		if (count)
			start(p, l, a, j, count);
	}
}

/* Starts J in L if it fits now, without planning or preempting. */
static bool start_if_fits(struct sch_pass *p, struct sch_lane *l, struct sch_job *j)
{
	if (j->het_count)
		return sch__pass_together_claimed(p, l, j);
	struct sch_attempt *a = sch__pass_attempt(p, j, l->part);
	if (a->reason || sch__pass_never(p, l->part, j))
		return false;
	const struct sch_resv **choice = mu_arena_alloc(p->arena, (p->st->resvs.count + 1) * sizeof(choice[0]));
	uint32_t count = sch__resv_choices(p->st, j, choice), why = REASON_None;
	bool started = false;
	for (uint32_t i = 0; i < count && !started; i++)
		try_in(p, l, a, j, choice[i], &why, &started);
	return started;
}

static bool start_expedited_job(struct sch_pass *p, struct sch_job *j, bool same_nodes)
{
	bool started = false;
	for (struct sch_lane *l = p->lane; l < p->lane + p->lane_count && !started; l++) {
		if ((l->part->state != SCH_PART_UP && l->part->state != SCH_PART_DRAIN) ||
		    mu_map_get_u64(&l->part->queue, sch__queue_key_in(p->st, j, l->part)) != j)
			continue;
		sch__expedite_enter(p, j, l->part, same_nodes);
		started = start_if_fits(p, l, j);
		sch__expedite_leave(p, j);
	}
	return started;
}

/* Jobs that resume wait neither for the cycle to come round, nor for the plans of others. Where there are very many,
 * the rest have their turn at the head of the queue. */
static void start_expedited(struct sch_pass *p)
{
	enum { TRIES_MAX = 32 };
	uint32_t tries = 0;
	for (struct sch_job *j = sch__keeper_next(p->st, NULL); j && tries < TRIES_MAX && p->bytes < SCH_SLICE_BYTES;
	     j = sch__keeper_next(p->st, j)) {
		if (!j->queued || (j->due_key && j->due_key <= p->st->cluster->now_usec) || sch__work_withholds(p->st, j))
			continue;
		tries++;
		if (p->line_due)
			sch__pass_line(p);
		if (!start_expedited_job(p, j, true))
			start_expedited_job(p, j, false);
	}
}

static void walk(struct sch_pass *p)
{
	p->claiming = true;
	start_expedited(p);
	start_claims(p);
	p->claiming = false;
	p->setup = p->steps; /* The next slice does all that again. */
	for (struct sch_lane *l = next_lane(p); l; l = next_lane(p)) {
		if (sch__pass_exhausted(p)) {
			hand_over(p, l);
			return;
		}
		struct sch_job *j = l->head;
		if (p->st->stopped.count)
			sch__pass_resume(p, l->tier, l->head_key);
		l->seen_key = l->head_key;
		/* A new job is visited all the same, for its reason. */
		if (sch__capacity_rules_out(p, l, j) && sch__reason_settled(j->reason) && !j->several_qos &&
		    !sch__resume_is_expediting(j)) {
			sch__lane_advance(l);
			continue;
		}
		if (visit(p, l, j)) {
			hand_over(p, l);
			return;
		}
		if (l->head) /* A move to another QOS can end the cycle. */
			step_lane(p, l);
	}
	uint64_t budgeted = p->steps - p->setup;
	if (p->st->stopped.count)
		sch__pass_resume(p, 0, UINT64_MAX);
	p->setup = p->steps - budgeted; /* This, too, until all are filled. */
	if (!fill(p))
		hand_over(p, NULL);
}

/* Plans that stand: the line is needed. Those that this pass has visited count. */
static void open_plans(struct sch_pass *p)
{
	const struct sch_state *st = p->st;
	const Mu__ClusterRow *c = st->cluster;
	uint64_t id = 0, cursor = sch__cursor_key(p->st);
	for (struct sch_job *j = mu_map_next_u64(&st->plans, 0, &id); j;
	     j = mu_map_next_u64(&st->plans, id + 1, &id)) {
		const struct sch_part *part = sch__first_part(st, j);
		uint32_t tier = part ? sch__tier(part) : 0;
		p->steps++;
		if (!j->queued || !part)
			continue;
		p->claims = p->claims || j->plan_claim;
		if (!p->last || sch__behind(st, j, p->last))
			p->last = j;
		bool before =
		    c->cursor && (tier > c->cursor_tier || (tier == c->cursor_tier && j->queue_key < cursor));
		p->reserved += before;
		if (before && sch__pass_more_behind(p, j))
			mu_bits_or(&p->arrays, &sch__pass_attempt(p, j, part)->nodes);
	}
	p->line_due = p->last && st->config.backfill;
	if (p->claims || (p->line_due && st->stopped.count))
		sch__pass_line(p);
}

static void open_pass(struct sch_pass *p, const struct sch_state *st, uint32_t budget, struct mu_arena *arena)
{
	const Mu__ClusterRow *c = st->cluster;
	*p = (struct sch_pass){.st = st, .arena = arena, .budget = budget ? budget : 1, .extra.arena = arena};
	p->d = mu_arena_alloc(arena, sizeof(*p->d));
	mu__decided__init(p->d);
	SCH_SET(p->d, basis, c->entries);
	SCH_SET(p->d, now_usec, c->now_usec);
	SCH_SET(p->d, pass, c->cursor ? c->pass : c->pass + 1);
	SCH_SET(p->d, cursor_in, c->cursor);
	SCH_SET(p->d, planner, SCH_PLANNER_VERSION);
	SCH_SET(p->d, budget, budget);
	sch__overlay_init(&p->overlay, st, arena);
	p->personal = sch__personal(st);
	mu_bits_copy(&p->avail, &st->open);
	p->attempt = mu_arena_alloc(arena, (st->shape_id_cap + 1) * sizeof(p->attempt[0]));
	p->pick = mu_arena_alloc(arena, (st->node_count + 1) * sizeof(p->pick[0]));
}

static void close_pass(struct sch_pass *p)
{
	for (size_t i = 0; i < p->attempts.count; i++) {
		struct sch_attempt *a = p->attempts.v[i];
		mu_bits_free(&a->nodes);
		mu_bits_free(&a->required);
	}
	sch__capacity_done(p);
	sch__overlay_free(&p->overlay);
	mu_bits_free(&p->avail);
	mu_bits_free(&p->set_aside);
	mu_bits_free(&p->kept);
	mu_bits_free(&p->named);
	mu_map_clear(&p->started);
	mu_map_clear(&p->families);
	mu_bits_free(&p->arrays);
	mu_map_clear(&p->extra.tally);
	mu_map_clear(&p->preempted);
}

static bool says_something(const struct sch_pass *p)
{
	return p->start.count || p->reason.count || p->plan.count || p->stop.count || p->lost.count ||
	       p->preempt.count || p->resume.count || p->d->cursor_in || p->d->cursor_out;
}

int sch_decide(const struct sch_state *st, uint32_t budget_steps, struct mu_arena *arena,
	       Mu__Event **ret_event)
{
	struct sch_pass p;
	*ret_event = NULL;
	if (!sch_founded(st))
		return 0;
	open_pass(&p, st, budget_steps, arena);
	lose_nodes(&p);
	stop_jobs(&p);
	stop_spent(&p);
	if (!sch__work_pauses_starts(st)) {
		sch__expedite_set_aside(&p);
		open_plans(&p);
		open_lanes(&p);
		walk(&p);
	}
	Mu__Decided *d = p.d;
	SCH_SET(d, steps, p.steps > UINT32_MAX ? UINT32_MAX : (uint32_t)p.steps);
	d->start = (Mu__Start **)p.start.v;
	d->n_start = p.start.count;
	d->reason = (Mu__ReasonSet **)p.reason.v;
	d->n_reason = p.reason.count;
	d->plan = (Mu__PlanSet **)p.plan.v;
	d->n_plan = p.plan.count;
	d->stop = (Mu__Stop **)p.stop.v;
	d->n_stop = p.stop.count;
	d->preempt = (Mu__Preempt **)p.preempt.v;
	d->n_preempt = p.preempt.count;
	d->resume = mu_arena_alloc(arena, (p.resume.count + 1) * sizeof(d->resume[0]));
	for (; d->n_resume < p.resume.count; d->n_resume++)
		d->resume[d->n_resume] = ((const struct sch_job *)p.resume.v[d->n_resume])->id;
	d->lost = (Mu__NodeLost **)p.lost.v;
	d->n_lost = p.lost.count;
	bool speaks = says_something(&p);
	close_pass(&p);
	if (!speaks) {
		st->scratch->quiet_pos = st->cluster->entries;
		return 0;
	}
	*ret_event = mu_arena_alloc(arena, sizeof(**ret_event));
	mu__event__init(*ret_event);
	(*ret_event)->kind_case = MU__EVENT__KIND_DECIDED;
	(*ret_event)->decided = d;
	return 0;
}
