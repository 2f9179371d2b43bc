/* sched/backfill/placement.c: see placement.h. */
#include "sched/backfill/placement.h"

#include "proto/base/min_max.h"
#include "sched/backfill/charges.h"
#include "sched/backfill/free_nodes.h"
#include "sched/backfill/gap_fill.h"
#include "sched/backfill/home_search.h"
#include "sched/backfill/limit_guard.h"
#include "sched/backfill/memo.h"
#include "sched/backfill/observer.h"
#include "sched/backfill/planning.h"
#include "sched/backfill/suitable_cpus.h"
#include "sched/backfill/victim_list.h"
#include "sched/fault/end_record.h"
#include "sched/policy/limit.h"
#include "sched/policy/released_homes.h"
#include "sched/select/choose.h"
#include "sched/select/company.h"
#include "sched/select/gpu_types.h"
#include "sched/select/license_line.h"
#include "sched/select/veil.h"
#include "sched/state/demand.h"
#include "sched/state/job_ids.h"
#include "sched/state/plan.h"
#include "sched/state/room.h"

enum { MINUTE_SEC = 60, STEPS_PER_ALLOCATION = 16, MISSES_BEFORE_CHECK = 2 };

/* One search, for one time limit. */
struct search {
	struct sch_cycle *c;
	const struct sch_scope *scope;
	struct sch_placement *p;
	struct sch_need need;
	struct sch_view view;
	int64_t end_usec;   /* of the job, if it starts now */
	int64_t until_usec; /* how far it must look for plans */
	bool is_due;	    /* its planned start has come */
};

/* The planned start by which the decision will be applied. Each task that starts uses up one plan of the row. */
static int64_t planned_start(const struct sch_cycle *c, const struct sch_job *job)
{
	uint32_t started = job->plan_start_usec ? sch__tasks_started(c, job) : 0;

	return started < sch__plan_count(job) ? sch__task_plan(job, started).start_usec : 0;
}

static int64_t limit_of(const struct sch_placement *p)
{
	return p->limit_sec ? p->limit_sec : sch__job_limit_in(p->job, p->request->need.part);
}

static int64_t expected_end(const struct sch_cycle *c, const struct sch_placement *p)
{
	int64_t from = sch__counted_from(planned_start(c, p->job), c->now_usec);

	return from + sch__resv_length(c->st, p->resv, from, sch__span(limit_of(p)));
}

static bool plans_bind(const struct sch_cycle *c)
{
	bool any = c->line ? c->line->plan_count > 0 : c->st->plans.count > 0;

	return any && (c->st->config.backfill || c->has_claims);
}

/* ---- from nodes to CPUs and devices ---- */

/* Where GPUs are shared or of several types, a job takes those that no planned job counts on, if it can. */
static Mu__AllocNode *allocate_on(const struct search *s, const struct sch_pick *pick)
{
	struct sch_cycle *c = s->c;
	struct sch_node *n = pick->node;

	c->steps += STEPS_PER_ALLOCATION;
	if (!sch__has_choice_of_devices(&s->need, n) || !s->need.gpu_shares.enforced || s->need.exclusive ||
	    !c->line || !c->line->spans[n->rank])
		return sch__cut_in(&s->need, &c->overlay, pick, c->arena);
	struct sch_overlay window = sch__line_window(c->line, &s->view, c->now_usec, expected_end(c, s->p));
	struct sch_room *room = sch__overlay_own(&c->overlay, n, c->arena), now = *room;
	const struct sch_room *planned = sch__line_room(&window, n);

	room->load = planned->load;
	room->gres = mu_arena_dup(c->arena, now.gres, n->row->n_gres * sizeof(*now.gres));
	for (size_t g = 0; g < n->row->n_gres; g++)
		room->gres[g].count = planned->gres[g].count;
	struct sch_pick fit = sch__fit(&s->need, n, room);

	if (!sch__pick_fits(&s->need, pick, &fit))
		*room = now;
	Mu__AllocNode *row = sch__cut_in(&s->need, &c->overlay, pick, c->arena);

	*room = now;
	return row;
}

static bool starts_on_promise(const struct sch_rights *rights)
{
	return rights->goes_first && !rights->victims;
}

static bool has_promise(const struct sch_cycle *c, const struct sch_scope *scope,
			const struct sch_placement *p)
{
	bool has_claim = c->has_claims && sch__cycle_plans(c, p->job).claims;

	return starts_on_promise(&scope->rights) || (has_claim && !p->is_additional);
}

/* Finds out on whose homes the job would be. */
static void find_homes(const struct search *s, const struct sch_quota_load *load)
{
	struct sch_cycle *c = s->c;
	struct sch_placement *p = s->p;
	struct sch_home_request request = {p->request->need.part, .has_promise = has_promise(c, s->scope, p)};

	if (!s->scope->rights.homes && !starts_on_promise(&s->scope->rights))
		request.nodes = &p->request->nodes;
	p->tenant = sch__new_tenant(c->ledger->homes, p->job, request.part, load, p->start->alloc, p->count);
	p->tenant.end_usec = expected_end(c, p) + s->scope->wait_usec;
	sch__find_homes(c, &request, &p->tenant);
	p->waiter = request.waiter;
	if (sch__rows_have_homes(c->st))
		p->start->homes = sch__homes_row(c->ledger->homes, &p->tenant);
}

static uint32_t exceeded_quota(const struct search *s)
{
	const struct sch_rights *rights = &s->scope->rights;
	const struct sch_tenant *tenant = &s->p->tenant;
	struct sch_ledger *ledger = s->c->ledger;

	if (!ledger || s->p->resv)
		return REASON_None;
	struct sch_quota_load *load = mu_arena_reserve(s->c->arena, sizeof(*load));

	sch__ledger_load(ledger, s->p->job, &s->p->demand, load);
	find_homes(s, load);
	if (!tenant->leaf || (tenant->holder == tenant->leaf && tenant->leaf->guarantees))
		return REASON_None;
	if ((tenant->is_pinned && !tenant->holder) ||
	    (rights->homes && !sch__holder_is_below(tenant->holder, rights->homes)))
		return REASON_AccountQuota;
	/* Its nodes can give a job more than it asked for, or another type of GPU. */
	if (rights->standing.kind == SCH_WITHIN_SHARE && !s->p->job->het_count &&
	    sch__ledger_standing(ledger, load, SCH_WITHIN_SHARE).kind != SCH_WITHIN_SHARE)
		return REASON_AccountQuota;
	return sch__ledger_refuses_loan(ledger, load, true);
}

static uint32_t exceeded_limit(const struct search *s)
{
	const struct sch_cycle *c = s->c;
	struct sch_placement *p = s->p;
	const struct sch_part *part = p->request->need.part;

	p->tenant = (struct sch_tenant){0};
	p->waiter = NULL;
	if (!c->st->accounts.policy.limits && !c->ledger)
		return REASON_None;
	sch__demand_rows(c->st, p->job, part, p->start->alloc, p->count, &p->demand);
	uint32_t reason =
	    sch__limit_start(c->st, p->job, part, &p->demand, p->job->time_limit_sec, &c->extra);

	return reason ? reason : exceeded_quota(s);
}

/* Fills in the placement from the first COUNT nodes of c->pick. */
static void allocate(const struct search *s, uint32_t count)
{
	struct sch_cycle *c = s->c;
	struct sch_placement *p = s->p;
	struct sch_pick *pick = mu_arena_dup(c->arena, c->pick, count * sizeof(*pick));
	Mu__Start *start = mu_arena_reserve(c->arena, sizeof(*start));
	bool has_optional_cpus = false;

	mu__start__init(start);
	SCH_SET(start, job, p->job->id);
	SCH_SET(start, attempt, sch__next_attempt(p->job));
	SCH_SET(start, limit_sec, p->limit_sec);
	start->partition = s->need.part->row->conf->name;
	start->reservation = p->resv ? p->resv->row->name : NULL;
	start->alloc = mu_arena_alloc(c->arena, (count + 1) * sizeof(void *));
	start->n_alloc = count;
	for (uint32_t i = 0; i < count; i++) {
		start->alloc[i] = allocate_on(s, &pick[i]);
		has_optional_cpus = has_optional_cpus || pick[i].optional_cpus;
		if (!s->scope->rights.goes_first && mu_bits_test(&c->awaited, pick[i].node->rank))
			SCH_SET(start, backfilled, true);
	}
	p->pick = pick;
	p->count = count;
	p->plan = s->view.except;
	p->start = start;
	p->is_owner = s->view.is_owner;
	SCH_OBSERVE(c, placed, p,
		    &(struct sch_observed_search){s->scope, &s->need, &s->view, s->end_usec, s->until_usec,
						  plans_bind(c)});
	p->reason = exceeded_limit(s);
	/* CPUs that the job does not need must not take it over a limit, or be missing for its other components. */
	if (!has_optional_cpus || !(p->reason || p->job->het_count))
		return;
	for (uint32_t i = 0; i < count; i++) {
		pick[i].optional_cpus = 0;
		start->alloc[i] = allocate_on(s, &pick[i]);
	}
	p->reason = exceeded_limit(s);
}

/* ---- nodes ---- */

static uint32_t planned_nodes(const struct search *s, const struct sch_search *among)
{
	const struct sch_plan *plan = sch__line_plans(s->c->line, s->p->job->id);

	if (!plan || plan->part != s->need.part ||
	    !sch__line_holds(s->c->line, among, plan, s->c->now_usec, s->until_usec))
		return 0;
	memcpy(s->c->pick, plan->pick, plan->count * sizeof(*plan->pick));
	return plan->count;
}

/* True if a search among the nodes of c->pick takes them all, for the same totals. */
static bool picks_match_request(const struct search *s, uint32_t count)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};
	struct sch_cycle *c = s->c;
	struct sch_pick *found = mu_arena_reserve(c->arena, (count + 1) * sizeof(*found));
	int64_t tasks = 0, gpus = 0;

	for (uint32_t i = 0; i < count; i++)
		mu_bits_set(&nodes, c->pick[i].node->rank);
	/* All nodes are required: the search sees no plans, so it might do with fewer than the job needs beside them. */
	if (sch__choose(&s->need, &c->overlay, &nodes, &nodes, NULL, &c->steps, found) != count)
		return false;
	for (uint32_t i = 0; i < count; i++) {
		tasks += (int64_t)found[i].tasks - c->pick[i].tasks;
		gpus += (int64_t)found[i].gpus - c->pick[i].gpus;
	}
	for (uint32_t k = 0; k < s->need.shape->total_count; k++) {
		uint64_t planned = 0;

		for (uint32_t i = 0; i < count; i++)
			planned += c->pick[i].total[k];
		if (planned != s->need.shape->total[k].count)
			return false;
	}
	return !tasks && !gpus;
}

/* The plans on the nodes of SCOPE yield to the job; see gap_fill.h. */
static bool fills_gap(const struct sch_scope *scope)
{
	return scope->rights.plans == SCH_SEE_CLAIMS && !scope->rights.goes_first;
}

/* Plans in a partition where the array ranks no higher would move here anyway if a task could start sooner. */
static bool binds_other_tasks(const struct search *s, const struct sch_plan *plan)
{
	return plan->claim || plan->part == s->need.part || sch__is_ahead(&plan->rank, &s->view.rank);
}

/* Like a separate job, a task gives up one plan and respects those of the other tasks. The view of S then says which,
 * for the choice of GPUs. */
static uint32_t select_for_task(struct search *s, const struct sch_search *among)
{
	struct sch_cycle *c = s->c;
	const struct sch_plan *first = sch__line_plans(c->line, s->p->job->id);
	uint32_t count = sch__line_choose(c->line, among, c->now_usec, s->until_usec, c->pick);

	if (!count || !first || !first->next || fills_gap(s->scope) || !binds_other_tasks(s, first))
		return count;
	s->view.own = s->scope->rights.goes_first ? SCH_OWN_CLAIMS : SCH_OWN_ALL;
	for (s->view.except = first; s->view.except; s->view.except = s->view.except->next) {
		count = sch__line_choose(c->line, among, c->now_usec, s->until_usec, c->pick);
		if (count)
			return count;
	}
	s->view.own = SCH_OWN_NONE;
	return 0;
}

static uint32_t select_by_numbers(void *arg, const struct mu_bits *nodes)
{
	struct search *s = arg;
	struct sch_search among = {
	    .need = &s->need, .nodes = nodes, .required = &s->p->request->required, .view = &s->view};

	sch__cycle_line(s->c);
	uint32_t count = s->scope->planned_nodes ? planned_nodes(s, &among) : select_for_task(s, &among);

	/* Where CPUs are shared, a search assumes that the job takes the most it could of each node, and so may fail
	 * although the planned tasks fit. */
	if (!count && s->is_due && s->need.share_full > 1 && !s->p->job->het_count) {
		count = planned_nodes(s, &among);
		if (count && !picks_match_request(s, count))
			return 0;
	}
	return count;
}

static uint32_t select_beside_plans(struct search *s, const struct mu_bits *nodes)
{
	return sch__choose_on_suitable_cpus(s->c, &s->need, nodes, select_by_numbers, s);
}

/* What is known of a request on the available nodes, beside the running jobs alone. */
struct known_room {
	uint32_t first_node; /* no node of a lower rank takes it alone */
	uint32_t misses;     /* searches beside the plans that have failed */
	bool has_none;
};

/* Only a preemption frees nodes at once. */
static struct known_room *known_room(struct sch_cycle *c, const struct sch_request *request)
{
	return SCH_MEMO(c, struct known_room, SCH_ASK_ROOM, (uintptr_t)request,
			c->decision.preemptions.count);
}

/* Whether the job looks where every job does, so that what is known of the available nodes holds for it. */
static bool has_plain_scope(const struct sch_cycle *c, const struct sch_scope *scope,
			    const struct sch_job *job)
{
	return scope->nodes == &c->available && !job->het_count;
}

/* KNOWN is NULL unless the result holds for every job with this request. */
static uint32_t select_beside_running(const struct search *s, const struct mu_bits *nodes,
				      struct known_room *known)
{
	struct sch_cycle *c = s->c;
	uint32_t count = sch__choose(&s->need, &c->overlay, nodes, &s->p->request->required,
				     known ? &known->first_node : NULL, &c->steps, c->pick);

	if (known && !count)
		known->has_none = true;
	return count;
}

/* Only the timeline knows that the users of victims leave their nodes. */
static bool needs_timeline(const struct search *s)
{
	return plans_bind(s->c) || s->scope->planned_nodes || s->scope->wait_usec;
}

static uint32_t select_among(void *arg, const struct mu_bits *nodes)
{
	return needs_timeline(arg) ? select_beside_plans(arg, nodes)
				   : select_beside_running(arg, nodes, NULL);
}

/* The quick test for each of NODES, until it has found enough. */
static bool has_nodes_beside_plans(const struct search *s, const struct mu_bits *nodes)
{
	const struct sch_minimum *least = &s->p->request->least;
	struct sch_start_range now = {s->c->now_usec, s->c->now_usec + 1, s->until_usec - s->c->now_usec};
	struct sch_line *line = sch__cycle_line(s->c);
	uint32_t found = 0;

	for (uint32_t r = 0, offers; found < least->nodes && (r = mu_bits_next(nodes, r)) != UINT32_MAX;
	     r++) {
		sch__node_offers(line, &s->view, least, s->c->st->by_rank[r], &now, &offers);
		if (offers)
			found++;
	}
	return found == least->nodes;
}

/* Stores those of NODES that may have enough free. A search that fails among them fails among all. One that succeeds has to be
 * repeated, because the other nodes count when it packs the job. */
static void keep_free_nodes(const struct search *s, const struct mu_bits *nodes, struct mu_bits *ret)
{
	const struct sch_request *request = s->p->request;

	mu_bits_copy(ret, nodes);
	if (has_plain_scope(s->c, s->scope, s->p->job)) /* It has passed the quick test. */
		mu_bits_and(ret,
			    sch__free_nodes(s->c, sch__queue_of(s->c, request->need.part), &request->least));
}

static uint32_t select_on_homes(struct search *s, const struct mu_bits *nodes)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits free_nodes = {0};
	struct sch_home_search search = {&s->scope->rights, s->p->job, s->p->request, s->end_usec, &s->view,
					 select_among,	    s};

	keep_free_nodes(s, nodes, &free_nodes);
	/* The free nodes are mostly claimed, and it costs far more to find those that could be homes. */
	if (sch__takes_shortcuts(s->c->st) && needs_timeline(s) && !has_nodes_beside_plans(s, &free_nodes))
		return 0;
	return sch__choose_on_homes(s->c, &search, nodes);
}

static uint32_t select_on_timeline(struct search *s, const struct mu_bits *nodes, struct known_room *known)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits free_nodes = {0};
	struct search trial = *s;

	keep_free_nodes(s, nodes, &free_nodes);
	bool is_narrower = mu_bits_count(&free_nodes) < mu_bits_count(nodes);
	uint32_t count =
	    !is_narrower || select_beside_plans(&trial, &free_nodes) ? select_beside_plans(s, nodes) : 0;

	/* If running jobs alone are in the way, further jobs with this request need no search. */
	if (!count && known && ++known->misses == MISSES_BEFORE_CHECK)
		(void)select_beside_running(s, &free_nodes, known);
	return count;
}

static uint32_t select_nodes(struct search *s)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};
	struct sch_cycle *c = s->c;
	const struct sch_request *request = s->p->request;

	mu_bits_copy(&nodes, &request->nodes);
	mu_bits_and(&nodes, s->scope->nodes);
	c->steps += c->st->node_count / 1024;
	bool masked = sch__mask_reserved(c, s->p->resv, s->end_usec, &nodes) || s->view.cores_masked;
	bool is_shared = has_plain_scope(c, s->scope, s->p->job) && !masked &&
			 s->need.max_nodes == request->need.max_nodes;
	struct known_room *known = is_shared ? known_room(c, request) : NULL;

	if (s->scope->rights.homes && !s->p->resv)
		return select_on_homes(s, &nodes);
	return needs_timeline(s) ? select_on_timeline(s, &nodes, known)
				 : select_beside_running(s, &nodes, known);
}

int64_t sch__plan_horizon(const struct sch_cycle *c, const struct sch_job *job, int64_t length_usec)
{
	int64_t now = c->now_usec, planned = planned_start(c, job);

	if (!sch__is_due(c, planned))
		return now + length_usec;
	/* The earliest plan that a cycle can make begins just after now. */
	return sch__after_now(c, MU_MIN(planned, now) + length_usec);
}

static struct search search_for(struct sch_cycle *c, const struct sch_scope *scope, struct sch_placement *p)
{
	const struct sch_state *st = c->st;
	const struct sch_job *job = p->job;
	int64_t now = c->now_usec, planned = planned_start(c, job);
	int64_t length = sch__resv_length(st, p->resv, now, sch__length(limit_of(p)));
	struct search s = {.c = c,
			   .scope = scope,
			   .p = p,
			   .need = p->request->need,
			   .view = sch__rights_view(st, &scope->rights, job, p->request->need.part, p->resv)};

	s.need.packing = !st->config.first_fit && !job->het_count;
	if (s.need.packing && c->ledger)
		s.need.packing_assoc = job->assoc;
	s.view.cores_masked = sch__resv_parts(st);
	if (sch__resv_confines_gpus(st, p->resv)) /* No plan counts on its cores or GPUs. */
		s.view.plans = SCH_SEE_CLAIMS;
	s.end_usec = now + length + scope->wait_usec;
	s.until_usec = sch__plan_horizon(c, job, length) + scope->wait_usec;
	s.is_due = sch__is_due(c, planned);
	/* A job that has waited through the whole span of its plan respects only claims. */
	if (s.is_due && planned + length <= now && !job->plan_claim) {
		s.view.plans = SCH_SEE_CLAIMS;
		s.until_usec = s.end_usec;
	}
	return s;
}

static bool passes_quick_test(struct sch_cycle *c, const struct sch_scope *scope,
			      const struct sch_placement *p)
{
	const struct sch_request *request = p->request;
	int64_t planned = planned_start(c, p->job);

	if (!has_plain_scope(c, scope, p->job))
		return true;
	/* The totals count the plans ahead and all reservations against the job, for its whole length. */
	bool totals_hold =
	    c->st->config.backfill && !scope->rights.goes_first && !p->resv && !sch__is_due(c, planned);
	struct sch_queue *q = sch__queue_of(c, request->need.part);

	if (!sch__free_nodes(c, q, &request->least))
		return false;
	if (totals_hold && !sch__may_fit_now(c, q, p->job, &request->least, sch__length(limit_of(p))))
		return false;
	return !known_room(c, request)->has_none;
}

static void show_reserved_cores(void *arg)
{
	sch__veil_off(arg);
}

void sch__hide_reserved(struct sch_cycle *c, const struct sch_resv *resv, int64_t end_usec)
{
	struct sch_veil veil;

	/* Plans choose their GPUs when the timeline is built, which must not see one job's view. */
	if (sch__resv_parts(c->st))
		sch__cycle_line(c);
	sch__veil_on(&veil, &c->overlay, c->arena, resv, c->now_usec, end_usec);
	sch__journal_add(&c->journal, show_reserved_cores, &veil, sizeof veil);
	c->steps += 2 * (uint64_t)veil.count;
}

/* Whether the job fits with LIMIT_SEC (0: its own) on at most MAX_NODES (0: any number). */
static bool fits(struct sch_cycle *c, const struct sch_scope *scope, struct sch_placement *p,
		 int64_t limit_sec, uint32_t max_nodes)
{
	p->limit_sec = limit_sec;
	if (!passes_quick_test(c, scope, p))
		return false;
	struct search s = search_for(c, scope, p);
	size_t trial = sch__journal_begin(&c->journal);

	if (max_nodes)
		s.need.max_nodes = max_nodes;
	sch__hide_reserved(c, p->resv, s.end_usec);
	uint32_t count = select_nodes(&s);

	if (count)
		allocate(&s, count);
	sch__journal_rollback(&c->journal, trial);
	return count > 0;
}

/* ---- the time limit and the number of nodes ---- */

/* The whole minutes that are left of the job's reservation, in seconds, where only --time-min lets it in; else 0. */
static int64_t rest_of_resv_sec(const struct sch_cycle *c, const struct sch_placement *p)
{
	const struct sch_job *job = p->job;

	if (!p->resv || !sch__rare(job)->resv_want || !job->limit_given || job->het_count)
		return 0;
	int64_t left = (sch__resv_job_end(c->st, p->resv) - c->now_usec) / SCH_USEC / MINUTE_SEC * MINUTE_SEC;

	return sch__job_limit_may(job, p->request->need.part, left) ? left : 0;
}

/* With its own limit or, where --time-min allows it, with the longest of the shorter ones, to the minute. */
static bool fits_longest(struct sch_cycle *c, const struct sch_scope *scope, struct sch_placement *p,
			 uint32_t max_nodes)
{
	const struct sch_part *part = p->request->need.part;
	int64_t rest = rest_of_resv_sec(c, p), least = sch__rare(p->job)->time_min_sec;

	if (fits(c, scope, p, rest, max_nodes))
		return true;
	if (!c->st->config.backfill || p->job->het_count || !sch__job_limit_may(p->job, part, least) ||
	    !fits(c, scope, p, least, max_nodes))
		return false;
	int64_t over = rest ? rest : sch__job_limit_in(p->job, part);

	if (over < 0)
		over = least + c->st->config.bf_window_usec / SCH_USEC;
	while (over - least > MINUTE_SEC) {
		int64_t half = (over - least) / 2 / MINUTE_SEC * MINUTE_SEC;
		int64_t middle = least + (half ? half : MINUTE_SEC);

		if (fits(c, scope, p, middle, max_nodes))
			least = middle;
		else
			over = middle;
	}
	return fits(c, scope, p, least, max_nodes);
}

/* The same, on fewer nodes if a limit or quota asks for that. Those may have a higher weight. */
static bool fits_within_limits(struct sch_cycle *c, const struct sch_scope *scope, struct sch_placement *p)
{
	const struct sch_shape *shape = p->job->shape;
	uint32_t best = 0;

	if (!fits_longest(c, scope, p, 0))
		return false;
	if (!p->reason || p->count <= shape->nodes_min || p->job->het_count)
		return true;
	for (uint32_t low = shape->nodes_min, over = p->count; low < over;) {
		uint32_t middle = low + (over - low) / 2;
		bool has_room = fits_longest(c, scope, p, middle);

		if (has_room && p->reason) {
			over = middle;
			continue;
		}
		best = has_room ? middle : best;
		low = middle + 1;
	}
	return fits_longest(c, scope, p, best);
}

/* The same on nodes that are planned for jobs which will preempt it. */
static bool fits_in_gap(struct sch_cycle *c, const struct sch_scope *scope, struct sch_placement *p)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};
	const struct sch_request *request = p->request;
	const struct sch_part *part = request->need.part;
	int64_t length = sch__length(sch__job_limit_in(p->job, part));
	struct sch_scope gap = {.rights = scope->rights, .nodes = &nodes};

	if (scope->nodes != &c->available || scope->rights.goes_first || p->resv ||
	    request->need.blocks_guarded ||
	    !sch__may_fill_gap(c, sch__queue_of(c, part), p->job, &request->least))
		return false;
	const struct mu_bits *free_nodes = sch__free_nodes(c, sch__queue_of(c, part), &request->least);

	if (!free_nodes)
		return false;
	gap.rights.plans = SCH_SEE_CLAIMS;
	mu_bits_copy(&nodes, &request->nodes);
	mu_bits_and(&nodes, &c->available);
	mu_bits_and(&nodes, free_nodes);
	/* A plan that yields on a node without room for the job is no gap. */
	for (uint32_t r = mu_bits_next(&nodes, 0); r != UINT32_MAX; r = mu_bits_next(&nodes, r + 1))
		if (!sch__has_room_now(c, &request->least, c->st->by_rank[r]))
			mu_bits_clear(&nodes, r);
	return sch__gap_nodes(sch__cycle_line(c), p->job, part, length, SCH_SEE_AHEAD, &nodes) &&
	       sch__job_requeues(c->st, p->job) && fits_within_limits(c, &gap, p);
}

/* A job that has reclaimed its homes waits for them, and does not borrow meanwhile. */
static bool gives_up_homes(const struct sch_cycle *c, const struct sch_scope *scope,
			   const struct sch_placement *p)
{
	if (!c->has_claims || p->resv || p->is_additional || starts_on_promise(&scope->rights))
		return false;
	return sch__level_of(&p->tenant) > sch__claimed_level(c, p->job) &&
	       sch__cycle_plans(c, p->job).claims >= sch__tasks_ready(c, p->job);
}

/* For a job that has its nodes. */
static enum sch_outcome judge_limits(struct sch_cycle *c, const struct sch_scope *scope,
				     struct sch_placement *p)
{
	const struct sch_part *part = p->request->need.part;
	uint32_t claims = c->has_claims ? sch__cycle_plans(c, p->job).claims : 0;
	int64_t end = expected_end(c, p);
	struct sch_limit_needs needs;

	if (p->reason)
		return SCH_OVER_LIMIT;
	if (gives_up_homes(c, scope, p))
		return SCH_NO_ROOM;
	if (has_promise(c, scope, p))
		return SCH_FITS;
	p->allowed_usec = c->now_usec;
	if (p->waiter) {
		p->allowed_usec = INT64_MAX;
	} else if (!scope->rights.goes_first) {
		sch__limit_needs(c->st, p->job, part, &p->demand, &needs);
		/* The guard does not count the job's own claims, so a further task asks for them as well. */
		for (size_t i = 0; i < needs.count; i++)
			needs.amount[i] *= 1 + (int64_t)claims;
		p->allowed_usec = sch__limit_guard_allows(c, &needs, end);
	}
	if (p->allowed_usec == c->now_usec)
		return SCH_FITS;
	p->reason = REASON_Priority;
	return SCH_DEFERS;
}

/* The same. If those nodes will not do, a job that refuses to borrow tries its homes, and one that would delay an earlier job on
 * the homes tries to borrow. */
static enum sch_outcome judge_nodes(struct sch_cycle *c, const struct sch_scope *scope,
				    struct sch_placement *p)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};
	enum sch_outcome outcome = judge_limits(c, scope, p);
	bool is_refused = p->reason == REASON_AccountQuota || (outcome == SCH_DEFERS && p->waiter);

	if (!is_refused || scope->rights.goes_first)
		return outcome;
	struct sch_scope other = *scope;
	struct sch_placement again = *p;

	if (p->tenant.is_pinned) {
		other.rights.homes = p->tenant.leaf;
	} else {
		mu_bits_copy(&nodes, scope->nodes);
		mu_bits_andnot(&nodes, &c->ledger->homes->of[p->tenant.leaf->index].nodes);
		other.nodes = &nodes;
	}
	if (!fits_within_limits(c, &other, &again) || judge_limits(c, &other, &again) != SCH_FITS)
		return outcome;
	*p = again;
	return SCH_FITS;
}

/* Reservations count for the job's whole length, also where plans do not. */
static bool has_licenses(struct sch_cycle *c, const struct sch_scope *scope, const struct sch_placement *p,
			 int64_t length_usec)
{
	struct sch_view view =
	    sch__rights_view(c->st, &scope->rights, p->job, p->request->need.part, p->resv);
	struct sch_view without_plans = view;
	struct sch_line *line = sch__cycle_line(c);

	without_plans.plans = SCH_SEE_NOTHING;
	if (sch__cycle_plans(c, p->job).claims && c->ledger)
		view.plans = SCH_SEE_CLAIMS;
	return sch__line_licences(line, &without_plans, c->now_usec, c->now_usec + length_usec) &&
	       sch__line_licences(line, &view, c->now_usec, sch__plan_horizon(c, p->job, length_usec));
}

static enum sch_outcome place(struct sch_cycle *c, const struct sch_scope *scope, struct sch_placement *p)
{
	const struct sch_part *part = p->request->need.part;
	int64_t now = c->now_usec, rest = rest_of_resv_sec(c, p),
		length = sch__length(sch__job_limit_in(p->job, part));

	p->reason = sch__resv_reason(c->st, p->job, p->resv, now, rest ? rest * SCH_USEC : length);
	if (!p->reason && sch__rare(p->job)->licenses &&
	    !has_licenses(c, scope, p, sch__resv_length(c->st, p->resv, now, length)))
		p->reason = REASON_Licenses;
	if (p->reason)
		return SCH_NOT_NOW;
	if (fits_within_limits(c, scope, p) || fits_in_gap(c, scope, p))
		return judge_nodes(c, scope, p);
	/* Plans and preemption know only the job's whole limit. */
	p->reason = rest ? REASON_Reservation : REASON_None;
	return rest ? SCH_NOT_NOW : SCH_NO_ROOM;
}

enum sch_outcome sch__place(struct sch_cycle *c, const struct sch_scope *scope, struct sch_placement *p)
{
	uint32_t count = sch__resv_choices(c->st, p->job, c->choices);
	uint32_t first_reason = count ? REASON_None : REASON_Reservation;

	if (sch__rare(p->job)->resv_want || count > 1)
		c->steps += c->st->resvs.count / 4;
	p->resv = NULL;
	for (uint32_t i = 0; i < count; i++) {
		p->resv = c->choices[i];
		if (!p->resv) /* It does not wait for a magnetic reservation, which it never asked for. */
			first_reason = REASON_None;
		enum sch_outcome outcome = place(c, scope, p);

		if (outcome != SCH_NO_ROOM && outcome != SCH_NOT_NOW)
			return outcome;
		if (!first_reason)
			first_reason = p->reason;
	}
	p->reason = first_reason;
	return first_reason ? SCH_NOT_NOW : SCH_NO_ROOM;
}

enum sch_outcome sch__place_on_picks(struct sch_cycle *c, const struct sch_scope *scope,
				     struct sch_placement *p, uint32_t count)
{
	p->limit_sec = 0;
	p->is_additional = true;
	struct search s = search_for(c, scope, p);

	allocate(&s, count);
	return judge_limits(c, scope, p);
}

/* ---- starting ---- */

/* How one node was before a job took a part of it. */
struct taken_node {
	struct sch_cycle *c;
	const struct sch_node *node;
	const Mu__AllocNode *row;
	struct sch_guest *guest;
	struct sch_line_end *ends;
	bool exclusive, available;
};

static void give_back(void *arg)
{
	const struct taken_node *taken = arg;
	struct sch_cycle *c = taken->c;
	const struct sch_node *n = taken->node;

	sch__room_give_row(sch__overlay_own(&c->overlay, n, c->arena), n, taken->row, taken->exclusive);
	if (taken->available)
		mu_bits_set(&c->available, n->rank);
	if (c->overlay.guest)
		c->overlay.guest[n->rank] = taken->guest;
	c->line->ends[n->rank] = taken->ends;
}

static void take_node(struct sch_cycle *c, const struct sch_placement *p, const struct sch_node *n,
		      const Mu__AllocNode *row, int64_t end_usec)
{
	const struct sch_need *need = &p->request->need;
	struct sch_room *room = sch__overlay_own(&c->overlay, n, c->arena);

	if (sch__in_trial(&c->journal)) {
		struct taken_node taken = {.c = c,
					   .node = n,
					   .row = row,
					   .guest = c->overlay.guest ? c->overlay.guest[n->rank] : NULL,
					   .ends = sch__line_own_ends(c->line, n),
					   .exclusive = need->exclusive,
					   .available = mu_bits_test(&c->available, n->rank)};

		sch__journal_add(&c->journal, give_back, &taken, sizeof taken);
	}
	sch__room_take_row(room, n, row, need->exclusive);
	if (sch__room_full(room, n))
		mu_bits_clear(&c->available, n->rank);
	sch__line_ends(c->line, n, p->job, need->part, row, need->exclusive, end_usec);
	if (need->careful || c->ledger)
		sch__guest_add(&c->overlay, n, p->job, need->part, sch__row_cpus(row, c->arena), c->arena);
}

static void give_licenses_back(void *arg)
{
	(*(struct sch_line_lic **)arg)->is_out = true;
}

void sch__take(struct sch_cycle *c, const struct sch_placement *p)
{
	struct sch_line *line = sch__cycle_line(c);
	uint32_t tasks = p->job->shape->grows ? UINT32_MAX : p->job->shape->ntasks;
	int64_t end = expected_end(c, p);

	sch__charge_start(c, p, end);
	for (uint32_t i = 0; i < p->count; i++) {
		Mu__AllocNode *row = p->start->alloc[i];

		/* With more nodes than tasks, the last nodes have none. */
		SCH_SET(row, tasks, row->tasks < tasks ? row->tasks : tasks);
		tasks -= row->tasks;
		take_node(c, p, p->pick[i].node, row, end);
	}
	struct sch_line_lic *licenses =
	    sch__line_lic(line, p->job, c->now_usec, c->now_usec + sch__span(limit_of(p)), NULL);

	if (licenses)
		sch__journal_add(&c->journal, give_licenses_back, (const void *)&licenses, sizeof(void *));
}

void sch__start(struct sch_cycle *c, struct sch_placement *const *p, uint32_t count)
{
	Mu__Start *first = p[0]->start;
	uint32_t rows = 0;

	for (uint32_t k = 0; k < count; k++) {
		sch__drop_borrowing_claims(c, p[k]);
		sch__take(c, p[k]);
	}
	sch__cancel_charge(c, p[0]->job, SCH_CHARGE_RESUME);
	if (count > 1)
		first->with = mu_arena_reserve(c->arena, count * sizeof(void *));
	for (uint32_t k = 0; k < count; k++) {
		sch__fold_allocs(p[k]->start, c->arena);
		if (k)
			first->with[first->n_with++] = p[k]->start;
		sch__take_task(c, p[k]->job, p[k]->start);
		SCH_OBSERVE(c, decided, p[k], 0);
		sch__plans_after_start(c, p[k]->job, p[k]->plan);
		rows += 1 + p[k]->count;
	}
	sch__decision_add(c, &c->decision.starts, first, mu__start__get_packed_size(first) + 4, rows);
	c->load_version++;
	c->charge_version++;
	c->settled = false;
}

void sch__report_search(struct sch_cycle *c, const struct sch_scope *scope, struct sch_placement *p)
{
	bool sees_plans = sch__cycle_line(c)->plan_count && (c->st->config.backfill || c->has_claims);
	struct search s = search_for(c, scope, p);
	size_t trial = sch__journal_begin(&c->journal);

	sch__hide_reserved(c, p->resv, s.end_usec);
	SCH_OBSERVE(
	    c, searched, p,
	    &(struct sch_observed_search){scope, &s.need, &s.view, s.end_usec, s.until_usec, sees_plans});
	sch__journal_rollback(&c->journal, trial);
}
