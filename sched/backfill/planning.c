/* sched/backfill/planning.c: see planning.h. */
#include "sched/backfill/planning.h"

#include "sched/backfill/changes.h"
#include "sched/backfill/charges.h"
#include "sched/backfill/fold.h"
#include "sched/backfill/home_search.h"
#include "sched/backfill/limit_guard.h"
#include "sched/backfill/memo.h"
#include "sched/backfill/observer.h"
#include "sched/backfill/plan_bounds.h"
#include "sched/backfill/victim_nodes.h"
#include "sched/state/het_lookup.h"
#include "sched/state/plan.h"
#include "sched/state/topology.h"

/* An array gets no further plan once its plans have so many nodes, because they share one row. */
enum { ARRAY_PLAN_NODES_MAX = 4096 };
/* The plans ahead in a partition, times the possible victims, up to which a plan counts on preemption. */
enum { PREEMPTING_PLANS_WORK = 512 };
enum { BYTES_PER_PLAN = 24, BYTES_PER_PLANNED_NODE = 10 };

/* The visit of one job in one partition. */
struct planning {
	struct sch_cycle *c;
	struct sch_queue *q;
	const struct sch_job *job;
	const struct sch_request *request;
	struct sch_view view;
	int64_t length_usec;
	int64_t from_usec;	   /* the earliest start that it may be given */
	uint32_t kept, kept_nodes; /* the plans that are counted as ahead so far */
	bool changed;
	bool preempts_in_place; /* it searches without preemption, but its plans may count on it */
	bool was_limited;	/* see sch_start_search */
	bool rests;		/* only the changed nodes can make a difference to its plan */
	bool is_earliest;	/* no nodes have room before its plan */
	struct sch_limit_line *limits;
	struct sch_limit_needs *needs;
};

/* ---- bookkeeping ---- */

void sch__plans_changed(struct sch_cycle *c, const struct sch_job *job)
{
	struct sch_job_notes *notes = sch__notes(c, job->id);
	size_t bytes = BYTES_PER_PLAN;

	sch__charge_claims(c, job);
	sch__single_out(c, job);
	if (job->plan_start_usec)
		c->settled = false;
	if (job->plan_start_usec || notes->is_replanned)
		sch__note_freed(c, false);
	if (notes->is_replanned)
		return;
	for (const struct sch_plan *plan = sch__line_plans(c->line, job->id); plan; plan = plan->next)
		bytes += BYTES_PER_PLAN +
			 plan->count * (BYTES_PER_PLANNED_NODE + job->shape->total_count * sizeof(uint64_t));
	notes->is_replanned = true;
	sch__decision_add(c, &c->decision.replanned, (void *)job, bytes, 1);
}

void sch__write_plans(struct sch_cycle *c, Mu__Decided *decision)
{
	decision->plan = mu_arena_reserve(c->arena, c->decision.replanned.count * sizeof(void *));
	for (size_t i = 0; i < c->decision.replanned.count; i++) {
		const struct sch_job *job = c->decision.replanned.v[i];
		const struct sch_plan *first = sch__line_plans(c->line, job->id);

		if (!sch__all_started(c, job) && (first || job->plan_start_usec))
			decision->plan[decision->n_plan++] = sch__fold_plans(c->st, job, first, c->arena);
	}
}

/* The cycle goes on in other queues when Q has stopped, but never counts the jobs that are left in Q. */
static bool counts_as_ahead(const struct sch_cycle *c, const struct sch_queue *q, const struct sch_job *job)
{
	bool has_stopped = q->blocked && !c->st->config.backfill;

	if (has_stopped && sch__rank(c->st, job, q->part).key > q->seen_key)
		return false;
	return sch__cycle_has_passed(c, q, job);
}

/* Adds (SIGN 1) or removes the current plans of JOB in the totals, and among those ahead if the cycle is past them. */
static void count_plans(struct sch_cycle *c, const struct sch_job *job, int sign)
{
	struct sch_plan_summary plans = sch__cycle_plans(c, job);

	if (!plans.count || job->het_offset)
		return;
	struct sch_queue *q = sch__queue_of(c, plans.part);

	sch__count_plans(c, q, job, sign * (int)plans.count);
	if (counts_as_ahead(c, q, job))
		sch__count_plans_ahead(q, job, sign * (int)plans.count);
	if ((plans.claims && sign < 0) || sch__cycle_has_passed(c, q, job))
		sch__line_forget(c->line);
}

void sch__uncount_plans(struct sch_cycle *c, const struct sch_job *job)
{
	sch__cycle_line(c);
	count_plans(c, job, -1);
}

static void drop_all(struct sch_cycle *c, const struct sch_job *job)
{
	if (!sch__cycle_plans(c, job).count)
		return;
	sch__uncount_plans(c, job);
	sch__line_unplan_job(c->line, job);
	sch__plans_changed(c, job);
}

void sch__drop_plans(struct sch_cycle *c, const struct sch_queue *q, const struct sch_job *job)
{
	if (sch__cycle_plans(c, job).part != q->part)
		return;
	for (uint32_t k = 0; k < sch__het_size(job); k++)
		drop_all(c, sch__het_part(c->st, job, k));
}

void sch__drop_closed_plans(struct sch_cycle *c)
{
	for (const struct sch_queue *q = c->queue; q < c->queue + c->queue_count; q++) {
		struct mu_map_walk walk;
		uint64_t id = 0;

		if (sch__queue_is_open(q) || !q->plans)
			continue;
		mu_map_walk_from_u64(&walk, &c->st->plans, 0);
		for (const struct sch_job *job; (job = mu_map_walk_next_u64(&walk, &id));)
			if (job->queued)
				sch__drop_plans(c, q, job);
	}
}

void sch__drop_borrowing_claims(struct sch_cycle *c, const struct sch_placement *p)
{
	if (!p->is_owner || !c->has_claims)
		return;
	for (const struct sch_pick *pick = p->pick; pick < p->pick + p->count; pick++)
		for (const struct sch_line_span *s = c->line->spans[pick->node->rank]; s; s = s->next) {
			const struct sch_plan *plan = s->plan;

			if (!plan || plan->dropped || !plan->borrows ||
			    plan->group == sch__plan_group(p->job))
				continue;
			const struct sch_job *job = sch__job(c->st, plan->group);

			/* The claim for a service's place is in no row, and ends with the slice. */
			if (job && job->queued && plan->from_usec < p->tenant.end_usec)
				sch__drop_plans(c, sch__queue_of(c, sch__cycle_plans(c, job).part), job);
		}
}

void sch__pass_plans(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job)
{
	struct sch_plan_summary plans = sch__cycle_plans(c, job);

	if (plans.part != q->part)
		return;
	sch__count_plans_ahead(q, job, (int)plans.count);
	sch__note_planned_ahead(c, q, job, plans.count);
}

/* ---- one plan ---- */

static bool stands(const struct planning *p, const struct sch_view *job_view, const struct sch_plan *plan)
{
	const struct sch_request *request = p->request;
	struct sch_view view = *job_view;
	struct sch_search search = {.need = &request->need, .nodes = &request->nodes, .view = &view};

	if (p->rests && !sch__has_changed_node(p->c, plan))
		return true;
	view.except = plan;
	/* Where the preempted jobs are slow, a claim comes late: then the other plans move, not this one. */
	if (plan->claim) {
		view.plans = SCH_SEE_CLAIMS;
		view.own = SCH_OWN_CLAIMS;
	}
	if (sch__line_holds(p->c->line, &search, plan, plan->from_usec, plan->until_usec))
		return true;
	return p->preempts_in_place && sch__holds_after_preemption(p->c->line, &p->c->journal, &search, plan);
}

/* An overdue plan keeps its end, but its job may not start if it would then run into a reservation. */
static bool is_late_for_reservation(const struct planning *p, const struct sch_plan *plan)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};

	if (plan->start_usec >= p->c->now_usec || p->view.resv)
		return false;
	for (uint32_t i = 0; i < plan->count; i++)
		mu_bits_set(&nodes, plan->pick[i].node->rank);
	int64_t length_usec = plan->claim ? sch__claim_length(p->c->st, p->job, plan->part) : p->length_usec;

	sch__mask_reserved(p->c, NULL, p->c->now_usec + length_usec, &nodes);
	return mu_bits_count(&nodes) < plan->count;
}

static bool may_stay(const struct planning *p, const struct sch_view *view, const struct sch_plan *plan)
{
	if (plan->from_usec < p->from_usec || !stands(p, view, plan) || is_late_for_reservation(p, plan))
		return false;
	/* The victims of a claim may still hold its limits, for as long as they are slow to leave. */
	return plan->claim || !plan->binds ||
	       sch__limits_first(p->limits, p->needs, SCH_LIMITS_WITH_ALL_PLANS, plan->from_usec,
				 plan->until_usec - plan->from_usec) == plan->from_usec;
}

/* Returns the start, with the nodes in c->pick; 0 if there is none. */
static int64_t find_start(struct planning *p, const struct sch_view *view, int64_t from_usec,
			  int64_t before_usec, uint32_t *ret_count)
{
	struct sch_start_range range = {from_usec > p->from_usec ? from_usec : p->from_usec, before_usec,
					p->length_usec};
	struct sch_start_search search = {.line = p->c->line,
					  .request = p->request,
					  .view = view,
					  .switches_until_usec = sch__switch_moment(p->c->st, p->job),
					  .limits = p->limits,
					  .needs = p->needs};
	int64_t start = sch__earliest_start(&search, &range, p->c->pick, ret_count);

	p->was_limited = search.was_limited;
	return start;
}

/* Whether every later job with this request will respect at least the plans that this one does. */
static bool sees_final_load(const struct planning *p)
{
	return p->q->pool->plans == p->q->pool->plans_ahead && !p->view.resv && !p->view.licenses &&
	       !p->from_usec && !p->request->need.switches;
}

/* A slice goes down the queue and only takes resources, until the timeline's epoch changes. So a search that has failed need not
 * be repeated for a longer job. */
static int64_t find_start_in_window(struct planning *p, const struct sch_view *view, uint32_t *ret_count)
{
	struct sch_cycle *c = p->c;
	int64_t *failed_length = NULL;

	if (sees_final_load(p) && view->own >= SCH_OWN_AHEAD)
		failed_length =
		    SCH_MEMO(c, int64_t, SCH_ASK_PLAN, (uintptr_t)p->request, view->stays, c->line->epoch);
	if (failed_length && *failed_length && p->length_usec >= *failed_length)
		return 0;
	int64_t start = find_start(p, view, c->now_usec + 1, sch__window_end(c) + 1, ret_count);

	if (failed_length && !start && !p->was_limited)
		*failed_length = p->length_usec;
	return start;
}

/* The start for a task that has no place yet. The first job is planned however far away, so nobody waits for ever. */
static int64_t find_new_start(struct planning *p, const struct sch_view *view, int64_t before_usec,
			      uint32_t *ret_count)
{
	struct sch_cycle *c = p->c;

	if (before_usec <= sch__window_end(c))
		return find_start(p, view, c->now_usec + 1, before_usec, ret_count);
	int64_t start = find_start_in_window(p, view, ret_count);

	if (start || p->kept || !sch__plans_beyond_window(c, p->q, p->job, p->request))
		return start;
	return find_start(p, view, sch__window_end(c) + 1, before_usec, ret_count);
}

static void keep(struct planning *p, struct sch_plan *plan)
{
	plan->is_kept = true;
	sch__limit_guard_keep(p->c, plan);
	sch__count_kept_plan(p->c, p->q, p->job);
	p->kept++;
	p->kept_nodes += plan->count;
}

static void drop(struct planning *p, struct sch_plan *plan)
{
	if (plan->firm_key && !plan->is_new)
		p->c->awaits_plans_ahead = true;
	if (plan->claim)
		sch__line_forget(p->c->line);
	sch__line_unplan(p->c->line, plan);
	p->changed = true;
}

/* Plans a task on the first COUNT nodes of c->pick, which a search with VIEW has found. */
static void add(struct planning *p, const struct sch_view *view, int64_t start_usec, uint32_t count)
{
	struct sch_plan_draft draft = {p->job,	   &p->request->need, start_usec,      p->length_usec,
				       p->c->pick, .count = count,    .is_kept = true, .view = view};
	struct sch_plan *plan = sch__line_plan(p->c->line, &draft);

	keep(p, plan);
	p->changed = true;
	/* It may have taken something from the plans behind it. */
	if (p->q->pool->plans != p->q->pool->plans_ahead)
		p->c->settled = false;
}

static bool may_start_sooner(const struct planning *p, const struct sch_view *view,
			     const struct sch_plan *plan)
{
	struct sch_search search = {&p->request->need, &p->request->least, &p->request->nodes, .view = view};
	struct sch_start_range range = {p->c->now_usec + 1, plan->start_usec, p->length_usec};

	return !p->rests || sch__line_offers_any(p->c->line, &search, &range, sch__changed_nodes(p->c));
}

static void improve(struct planning *p, struct sch_plan *plan)
{
	struct sch_view view = p->view;
	uint64_t failures = p->c->line->failed_selections;
	uint32_t count = 0;
	int64_t start = 0;

	view.except = plan;
	if (!plan->claim && may_start_sooner(p, &view, plan))
		start = find_start(p, &view, p->c->now_usec + 1, plan->start_usec, &count);
	p->is_earliest = !plan->claim && !p->was_limited && p->c->line->failed_selections == failures;
	if (!start) {
		keep(p, plan);
		return;
	}
	drop(p, plan);
	add(p, &view, start, count);
}

/* A job or task that has lost its place stays ahead of those behind it, whose plans then move in turn. */
static void replace(struct planning *p, struct sch_plan *plan)
{
	struct sch_view view = p->view;
	uint32_t count = 0;

	view.plans = SCH_SEE_AHEAD;
	view.own = SCH_OWN_AHEAD;
	view.except = plan;
	int64_t start = find_new_start(p, &view, INT64_MAX, &count);
	bool is_sooner = start && start < plan->from_usec;

	/* The plans behind it may all stand, as with licenses. Writing the same plan again would never end. */
	if (!is_sooner && may_stay(p, &view, plan)) {
		keep(p, plan);
		return;
	}
	drop(p, plan);
	if (start)
		add(p, &view, start, count);
}

/* ---- all plans of a job ---- */

/* A copy of the job's list, which may then change. Ends with NULL. */
static struct sch_plan **list_plans(struct sch_cycle *c, const struct sch_job *job, uint32_t count)
{
	struct sch_plan **list = mu_arena_reserve(c->arena, (count + 1) * sizeof(void *)), **next = list;

	for (struct sch_plan *plan = sch__line_plans(c->line, job->id); plan; plan = plan->next)
		*next++ = plan;
	*next = NULL;
	return list;
}

static void revise(struct planning *p, uint32_t count, uint32_t wanted)
{
	struct sch_cycle *c = p->c;

	sch__count_plans(c, p->q, p->job, -(int)count);
	for (struct sch_plan **next = list_plans(c, p->job, count); *next; next++) {
		struct sch_plan *plan = *next;

		if (p->kept >= wanted ||
		    !(plan->claim || sch__may_keep_plan(c, p->q, p->job, plan->firm_key != 0)))
			drop(p, plan);
		else if ((plan->claim && plan->is_new) || may_stay(p, &p->view, plan))
			improve(p, plan);
		else
			replace(p, plan);
	}
}

/* Whether Q has a job other than JOB that is behind HIGH and ahead of LOW. */
static bool has_job_between(const struct sch_queue *q, const struct sch_job *job, const struct sch_rank *high,
			    const struct sch_rank *low)
{
	struct sch_rank rank = {.tier = q->tier, .key = q->tier == high->tier ? high->key + 1 : 0};
	const struct sch_job *next = mu_map_next_u64(&q->part->queue, rank.key, &rank.key);

	if (next == job)
		next = mu_map_next_u64(&q->part->queue, rank.key + 1, &rank.key);
	return next && sch__is_ahead(high, &rank) && sch__is_ahead(&rank, low);
}

/* The request for moving a job's plans here from PLANNED_IN. If it ranks higher there, its plans may have pushed back
 * the jobs that rank in between. Those would return once it has moved, and take its new place, again and again. So it
 * leaves their nodes out. */
static const struct sch_request *request_for_move(const struct planning *p, const struct sch_part *planned_in)
{
	struct sch_cycle *c = p->c;
	const struct sch_pool *pool = sch__queue_of(c, planned_in)->pool;
	struct sch_rank there = sch__rank(c->st, p->job, planned_in);
	struct sch_request *narrowed = NULL;

	if (pool != p->q->pool || !sch__is_ahead(&there, &p->view.rank))
		return p->request;
	for (const struct sch_queue *q = c->queue; q < c->queue + c->queue_count; q++) {
		if (q->pool != pool || !sch__queue_is_open(q) ||
		    !has_job_between(q, p->job, &there, &p->view.rank))
			continue;
		if (!narrowed)
			narrowed = sch__copy_request(c, p->request);
		mu_bits_andnot(&narrowed->nodes, &q->part->nodes);
	}
	return narrowed ? narrowed : p->request;
}

/* The job has PLANS in another partition. They move here if it can start sooner. */
static void take_over(struct planning *p, const struct sch_plan_summary *plans)
{
	struct planning move = *p;
	uint32_t count = 0;

	move.request = request_for_move(p, plans->part);
	move.view.own = SCH_OWN_NONE;
	int64_t start = find_new_start(&move, &move.view, plans->start_usec, &count);

	if (!start)
		return;
	drop_all(p->c, p->job);
	add(p, &move.view, start, count);
}

static void extend(struct planning *p, uint32_t wanted)
{
	while (p->kept < wanted && p->kept_nodes < ARRAY_PLAN_NODES_MAX &&
	       sch__may_add_plan(p->c, p->q, p->job, &p->request->nodes)) {
		uint32_t count = 0;
		int64_t start = find_new_start(p, &p->view, INT64_MAX, &count);

		if (!start)
			return;
		add(p, &p->view, start, count);
	}
}

static struct planning planning_of(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job,
				   const struct sch_request *request, const struct sch_resv *resv,
				   struct sch_limit_needs *needs)
{
	struct sch_rights rights = sch__job_rights(c->st, c->ledger, job, q->part);
	struct planning p = {.c = c,
			     .q = q,
			     .job = job,
			     .request = request,
			     .needs = needs,
			     .view = sch__rights_view(c->st, &rights, job, q->part, resv),
			     .length_usec = sch__length(sch__job_limit_in(job, q->part))};

	p.view.own = SCH_OWN_ALL;
	sch__cycle_line(c);
	sch__limit_needs(c->st, job, q->part, NULL, needs);
	if (needs->count)
		p.limits = sch__cycle_limits(c);
	return p;
}

static bool has_lost_a_claim(const struct planning *p)
{
	for (const struct sch_plan *plan = sch__line_plans(p->c->line, p->job->id); plan && plan->claim;
	     plan = plan->next)
		if (!plan->is_new && !stands(p, &p->view, plan))
			return true;
	return false;
}

/* Whether the array's claims leave its next task at an obstacle, at which a separate job would get no plan. */
static bool is_blocked_by_claims(const struct planning *p)
{
	struct sch_cycle *c = p->c;
	uint32_t reason = sch__cycle_plans(c, p->job).claims ? sch__cycle_obstacle(c, p->job, p->q->part) : 0;

	return reason && !sch__assoc_limit_stops(c->st, p->job, p->q->part, reason, &c->extra);
}

/* If the job will preempt when its planned start has come, lets its plans count on that. Only near the head of the queue
 * does the search for a start do so, too. */
static void count_on_preemption(struct planning *p)
{
	struct sch_cycle *c = p->c;

	if (!c->st->config.backfill || p->view.resv || !sch__preempts_in(c->st, p->job, p->q->part))
		return;
	const struct sch_lower_jobs *lower = sch__lower_jobs(c, p->job, p->q->part);
	uint64_t victims = lower->count;

	if (!victims || victims * p->q->plans_ahead >= PREEMPTING_PLANS_WORK) {
		p->preempts_in_place = victims > 0;
		return;
	}
	MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};
	struct sch_request with_victims = *p->request;

	mu_bits_copy(&nodes, &p->request->nodes);
	mu_bits_and(&nodes, &lower->nodes);
	with_victims.nodes = nodes;
	p->rests = false;
	sch__assume_preemption(c->line, &c->journal, p->job, &with_victims);
}

static void finish(const struct planning *p)
{
	if (p->changed)
		sch__plans_changed(p->c, p->job);
	if (p->kept)
		sch__note_planned_ahead(p->c, p->q, p->job, p->kept);
}

bool sch__can_be_planned(struct sch_cycle *c, const struct sch_job *job, const struct sch_request *request,
			 const struct sch_resv *resv)
{
	/* The timeline knows how many cores a reservation holds, but not which. */
	if (resv)
		return !resv->part_count;
	/* It does not know homes either. The job would keep others from nodes on which it is then refused. */
	return sch__cycle_plans(c, job).claims || !sch__lacks_homes(c, job, request);
}

bool sch__plan_job(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job,
		   const struct sch_request *request, const struct sch_resv *resv, int64_t from_usec,
		   enum sch_occasion occasion)
{
	struct sch_limit_needs needs;
	struct sch_plan_summary plans = sch__cycle_plans(c, job);
	bool is_here = plans.part == q->part;

	if (!(sch__plans_in(c, q, job) || plans.claims) || !sch__can_be_planned(c, job, request, resv)) {
		sch__drop_plans(c, q, job);
		return false;
	}
	if (!is_here && (plans.claims || !sch__may_add_plan(c, q, job, &request->nodes)))
		return false;
	struct planning p = planning_of(c, q, job, request, resv, &needs);
	uint32_t wanted = sch__plans_wanted(c, job);
	size_t trial = sch__journal_begin(&c->journal);

	p.rests = occasion == SCH_HAS_RESTED;
	/* A job preempts no more for a claim, so that has to stand by itself. */
	if (occasion != SCH_MAY_NOT_PREEMPT && !has_lost_a_claim(&p))
		count_on_preemption(&p);
	if (wanted > plans.count && (occasion == SCH_WAITS_FOR_LIMIT || is_blocked_by_claims(&p)))
		wanted = plans.count ? plans.count : 1;
	p.from_usec = from_usec;
	if (is_here)
		revise(&p, plans.count, wanted);
	else if (plans.count)
		take_over(&p, &plans);
	if (p.kept || !plans.count)
		extend(&p, wanted);
	sch__journal_rollback(&c->journal, trial);
	finish(&p);
	return p.is_earliest;
}

bool sch__would_get_plan(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job,
			 const struct sch_request *request, const struct sch_resv *resv)
{
	struct sch_limit_needs needs;
	uint32_t count = 0;

	if (!sch__plans_in(c, q, job) || !sch__may_add_plan(c, q, job, &request->nodes) ||
	    !sch__can_be_planned(c, job, request, resv))
		return false;
	struct planning p = planning_of(c, q, job, request, resv, &needs);
	size_t trial = sch__journal_begin(&c->journal);

	count_on_preemption(&p);
	int64_t start = find_new_start(&p, &p.view, INT64_MAX, &count);

	sch__journal_rollback(&c->journal, trial);
	return start != 0;
}

void sch__keep_future_plans(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job,
			    const struct sch_request *request, const struct sch_resv *resv)
{
	struct sch_plan_summary plans = sch__cycle_plans(c, job);

	if (plans.part != q->part)
		return;
	struct sch_limit_needs needs;
	struct planning p = planning_of(c, q, job, request, resv, &needs);
	uint32_t wanted = sch__plans_wanted(c, job);

	sch__count_plans(c, q, job, -(int)plans.count);
	for (struct sch_plan **next = list_plans(c, job, plans.count); *next; next++) {
		struct sch_plan *plan = *next;
		bool is_future = !sch__is_due(c, plan->start_usec);

		if (is_future && p.kept < wanted && sch__may_keep_plan(c, q, job, plan->firm_key != 0) &&
		    may_stay(&p, &p.view, plan))
			keep(&p, plan);
		else
			drop(&p, plan);
	}
	finish(&p);
}

void sch__plans_after_start(struct sch_cycle *c, const struct sch_job *job, const struct sch_plan *used)
{
	struct sch_plan_summary plans = sch__cycle_plans(c, job);
	uint32_t kept = 0, wanted = sch__all_started(c, job) ? 0 : sch__plans_wanted(c, job);

	if (!plans.count || !wanted) {
		drop_all(c, job);
		return;
	}
	sch__uncount_plans(c, job);
	if (!used)
		used = sch__line_plans(c->line, job->id);
	for (struct sch_plan **next = list_plans(c, job, plans.count); *next; next++) {
		if (kept < wanted && *next != used)
			kept++;
		else
			sch__line_unplan(c->line, *next);
	}
	count_plans(c, job, 1);
	sch__plans_changed(c, job);
}

void sch__claim(struct sch_cycle *c, const struct sch_placement *p, int64_t start_usec)
{
	const struct sch_job *job = p->job;
	const struct sch_need *need = &p->request->need;
	struct sch_plan_draft draft = {
	    job,     need,     start_usec,   sch__claim_length(c->st, job, need->part),
	    p->pick, p->count, .claim = true};

	sch__drop_borrowing_claims(c, p);
	sch__uncount_plans(c, job);
	for (struct sch_plan **next = list_plans(c, job, sch__cycle_plans(c, job).count); *next; next++) {
		if ((*next)->claim)
			continue;
		sch__line_unplan(c->line, *next);
		if ((*next)->part == need->part)
			break;
	}
	sch__line_plan(c->line, &draft);
	count_plans(c, job, 1);
	c->has_claims = true;
	sch__plans_changed(c, job);
	SCH_OBSERVE(c, decided, p, start_usec);
}
