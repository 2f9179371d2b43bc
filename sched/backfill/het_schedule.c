/* sched/backfill/het_schedule.c: see het_schedule.h. */
#include "sched/backfill/het_schedule.h"

#include "sched/backfill/charges.h"
#include "sched/backfill/held_limits.h"
#include "sched/backfill/memo.h"
#include "sched/backfill/placement.h"
#include "sched/backfill/plan_bounds.h"
#include "sched/backfill/planning.h"
#include "sched/backfill/victims.h"
#include "sched/backfill/waiting.h"
#include "sched/select/choose.h"
#include "sched/state/het_lookup.h"
#include "sched/state/plan.h"
#include "sched/state/queue.h"

struct component {
	const struct sch_job *job;
	/* The first partition and reservation in which it may start some day. It waits and is planned there. */
	const struct sch_request *request;
	const struct sch_resv *resv;
	int64_t length_usec;
	struct sch_placement placed; /* in the present trial */
	const struct sch_plan *old_plan;
	struct sch_plan *plan;
};

struct het {
	struct sch_cycle *c;
	struct sch_queue *q;
	const struct sch_scope *scope;
	const struct sch_job *leader;
	struct component *v;
	struct component **order; /* in which they are placed */
	uint32_t count;
	bool apart;	   /* no two components may share a node */
	uint32_t reason;   /* what was in the way of the last trials, beside room */
	bool defers;	   /* that was a job ahead which needs the same limit */
	bool frees_limits; /* as in sch_victim_search */
};

/* Why a component cannot run in some partition, whatever is free. */
struct obstacle {
	uint32_t reason;
	const char *detail;
};

/* ---- where a component may start at all ---- */

/* The request in the next partition from *AT on in which M may be tried; NULL at the end. FIRST keeps the first
 * obstacle. */
static const struct sch_request *next_request(struct het *h, const struct component *m, uint32_t *at,
					      struct obstacle *first)
{
	const struct sch_shape *shape = m->job->shape;

	while (*at < shape->part_count) {
		const struct sch_part *part = sch__part(h->c->st, shape->part[(*at)++]->text);
		struct obstacle found = {0};

		if (!part || (m->job == h->leader && part != h->q->part))
			continue;
		if (part->state == SCH_PART_DOWN)
			found.reason = REASON_PartitionDown;
		else if (part->state == SCH_PART_INACTIVE)
			found.reason = REASON_PartitionInactive;
		else
			found.reason = sch__cycle_obstacle(h->c, m->job, part);
		/* Placing it checks the limits again, without its victims. */
		if (found.reason && h->frees_limits &&
		    sch__may_reclaim_obstacle(h->c, &h->scope->rights, m->job, part, found.reason))
			found.reason = REASON_None;
		if (!found.reason) {
			const struct sch_request *request = sch__scope_request(h->c, h->scope, m->job, part);

			if (!request->reason)
				return request;
			found = (struct obstacle){request->reason, request->detail};
		}
		if (!first->reason)
			*first = found;
	}
	return NULL;
}

static void leave_required_nodes(const struct het *h, const struct component *m, struct mu_bits *nodes)
{
	for (const struct component *other = h->v; other < h->v + h->count; other++)
		if (other != m)
			mu_bits_andnot(nodes, &other->request->required);
}

/* Programs that listen on fixed ports expect each component to have its own nodes. Components share nodes only if
 * waiting for other jobs could not give them that. */
static bool can_be_apart(struct het *h)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits taken = {0};
	MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};
	struct sch_cycle *c = h->c;

	for (uint32_t i = 0; i < h->count; i++) {
		const struct component *m = h->order[i];

		mu_bits_copy(&nodes, &m->request->nodes);
		mu_bits_and(&nodes, &c->st->usable);
		mu_bits_andnot(&nodes, &taken);
		sch__mask_reserved(c, m->resv, c->now_usec + 1, &nodes);
		leave_required_nodes(h, m, &nodes);
		c->steps += c->st->node_count / 64;
		uint32_t count = sch__choose_when_idle(c->st, &m->request->need, &nodes,
						       &m->request->required, &c->steps, c->pick);

		if (!count)
			return false;
		for (uint32_t k = 0; k < count; k++)
			mu_bits_set(&taken, c->pick[k].node->rank);
	}
	return true;
}

/* The limits count each component beside those before it, so that the answer does not depend on which nodes are free. */
static bool find_requests(struct het *h, struct obstacle *ret)
{
	struct sch_cycle *c = h->c;

	for (uint32_t k = 0; k < h->count; k++, c->steps++) {
		struct component *m = &h->v[k];
		uint32_t first_part = 0, at = k;

		*ret = (struct obstacle){0};
		m->job = sch__het_part(c->st, h->leader, k);
		m->request = next_request(h, m, &first_part, ret);
		if (!m->request)
			return false;
		m->resv = sch__resv_choices(c->st, m->job, c->choices) ? c->choices[0] : NULL;
		m->length_usec = sch__length(sch__job_limit_in(m->job, m->request->need.part));
		for (; at > 0 &&
		       mu_bits_count(&h->order[at - 1]->request->nodes) > mu_bits_count(&m->request->nodes);
		     at--)
			h->order[at] = h->order[at - 1];
		h->order[at] = m;
		sch__charge_component(c, m->job, m->request->need.part);
	}
	return true;
}

/* False if some component can run nowhere. */
static bool open_components(struct het *h, struct obstacle *ret)
{
	struct sch_cycle *c = h->c;
	size_t trial = sch__journal_begin(&c->journal);

	h->count = sch__het_size(h->leader);
	h->v = mu_arena_alloc(c->arena, h->count * sizeof(h->v[0]));
	h->order = mu_arena_alloc(c->arena, h->count * sizeof(void *));
	bool has_requests = find_requests(h, ret);

	sch__journal_rollback(&c->journal, trial);
	if (!has_requests)
		return false;
	sch__cycle_line(c);
	h->apart = can_be_apart(h);
	return true;
}

/* ---- starting ---- */

static void add_placed_nodes(const struct component *m, struct mu_bits *nodes)
{
	for (uint32_t i = 0; i < m->placed.count; i++)
		mu_bits_set(nodes, m->placed.pick[i].node->rank);
}

/* Tries M in each of its partitions and reservations, beside the components on the nodes TAKEN. */
static bool place_component(struct het *h, const struct sch_scope *scope, struct component *m,
			    const struct mu_bits *taken)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};
	struct sch_scope own = *scope;
	struct obstacle obstacle = {0};
	uint32_t at = 0;

	mu_bits_copy(&nodes, scope->nodes);
	if (h->apart) {
		mu_bits_andnot(&nodes, taken);
		leave_required_nodes(h, m, &nodes);
	}
	own.nodes = &nodes;
	for (const struct sch_request *request; (request = next_request(h, m, &at, &obstacle));) {
		m->placed = (struct sch_placement){.job = m->job, .request = request};
		enum sch_outcome outcome = sch__place(h->c, &own, &m->placed);

		if (outcome == SCH_FITS)
			return true;
		if (outcome == SCH_DEFERS)
			h->defers = true;
		else if (!h->reason)
			h->reason = m->placed.reason;
	}
	/* What those before it would take may leave it no place under a limit. */
	if (!h->reason)
		h->reason = obstacle.reason;
	return false;
}

/* Takes nothing. */
static bool place_all(struct het *h, const struct sch_scope *scope)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits taken = {0};
	size_t trial = sch__journal_begin(&h->c->journal);
	uint32_t placed = 0;

	for (; placed < h->count && place_component(h, scope, h->order[placed], &taken); placed++) {
		sch__take(h->c, &h->order[placed]->placed);
		add_placed_nodes(h->order[placed], &taken);
	}
	sch__journal_rollback(&h->c->journal, trial);
	return placed == h->count;
}

static void start(struct het *h)
{
	struct sch_placement **placed = mu_arena_reserve(h->c->arena, h->count * sizeof(void *));

	for (uint32_t k = 0; k < h->count; k++)
		placed[k] = &h->v[k].placed;
	sch__start(h->c, placed, h->count);
}

/* SCH_NOT_NOW, with RET set, if some component can run nowhere. */
static enum sch_outcome start_if_fits(struct het *h, struct obstacle *ret)
{
	size_t trial = sch__begin_trial_for(h->c, h->leader, true);
	struct sch_scope as_planned = *h->scope;
	enum sch_outcome outcome = SCH_NO_ROOM;

	as_planned.planned_nodes = true;
	if (!open_components(h, ret))
		outcome = SCH_NOT_NOW;
	else if (place_all(h, h->scope) ||
		 (sch__cycle_plans(h->c, h->leader).count && place_all(h, &as_planned)))
		outcome = SCH_FITS;
	sch__journal_rollback(&h->c->journal, trial);
	if (outcome == SCH_FITS)
		start(h);
	return outcome;
}

/* ---- planning ---- */

static struct sch_view view_of(const struct het *h, const struct component *m)
{
	struct sch_view view =
	    sch__rights_view(h->c->st, &h->scope->rights, m->job, m->request->need.part, m->resv);

	view.own = SCH_OWN_ALL;
	return view;
}

/* Takes the plans off the timeline and out of the counts, and remembers them. */
static void take_off_plans(struct het *h)
{
	sch__uncount_plans(h->c, h->leader);
	for (struct component *m = h->v; m < h->v + h->count; m++) {
		m->old_plan = sch__line_plans(h->c->line, m->job->id);
		sch__line_unplan_job(h->c->line, m->job);
	}
}

static void undo_plans(struct het *h)
{
	for (struct component *m = h->v; m < h->v + h->count; m++)
		sch__line_unplan_job(h->c->line, m->job);
}

/* The nodes on which the Ith of the order may be planned, beside those before it. */
static void nodes_for_plan(const struct het *h, uint32_t i, struct mu_bits *ret)
{
	const struct component *m = h->order[i];

	mu_bits_copy(ret, &m->request->nodes);
	mu_bits_and(ret, &h->c->st->usable);
	if (sch__resv_confines(h->c->st, m->resv))
		mu_bits_and(ret, &m->resv->nodes);
	if (!h->apart)
		return;
	leave_required_nodes(h, m, ret);
	for (uint32_t before = 0; before < i; before++) {
		const struct sch_plan *plan = h->order[before]->plan;

		for (uint32_t k = 0; k < plan->count; k++)
			mu_bits_clear(ret, plan->pick[k].node->rank);
	}
}

/* Puts all components on the timeline for AT_USEC; with 0, where and when their old plans had them. */
static bool plan_all(struct het *h, int64_t at_usec)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};
	struct sch_cycle *c = h->c;

	for (uint32_t i = 0; i < h->count; i++) {
		struct component *m = h->order[i];
		const struct sch_plan *old = at_usec ? NULL : m->old_plan;
		struct sch_view view = view_of(h, m);
		struct sch_search search = {&m->request->need, &m->request->least, &nodes,
					    &m->request->required, &view};
		struct sch_plan_draft draft = {m->job,	       search.need,	at_usec,
					       m->length_usec, .pick = c->pick, .view = &view};

		nodes_for_plan(h, i, &nodes);
		if (old && old->claim) /* Where a claim comes late, the other plans move. */
			view.plans = SCH_SEE_CLAIMS;
		if (at_usec)
			draft.count =
			    sch__line_choose(c->line, &search, at_usec, at_usec + m->length_usec, c->pick);
		else if (old && sch__line_holds(c->line, &search, old, old->from_usec, old->until_usec))
			draft = (struct sch_plan_draft){
			    m->job,    search.need, old->start_usec,	m->length_usec,
			    old->pick, old->count,  .claim = old->claim};
		if (!draft.count) {
			undo_plans(h);
			return false;
		}
		m->plan = sch__line_plan(c->line, &draft);
	}
	return true;
}

/* Plans all for the earliest moment before BEFORE_USEC. None can start before each by itself can. */
static bool plan_earliest(struct het *h, int64_t before_usec)
{
	struct sch_cycle *c = h->c;
	int64_t at = c->now_usec + 1;

	for (const struct component *m = h->v; m < h->v + h->count && at; m++) {
		struct sch_start_range range = {at, before_usec, m->length_usec};
		struct sch_view view = view_of(h, m);
		uint32_t count;

		at = sch__request_earliest(c->line, m->request, &view, &range, INT64_MAX, c->pick, &count);
	}
	for (uint32_t tries = 0; at && at < before_usec && tries < SCH_PLAN_TRIES; tries++) {
		/* The components must respect each other's plans. */
		if (!sch__plan_binds(c->st, h->v->job, at))
			return false;
		if (plan_all(h, at))
			return true;
		at = sch__line_after(c->line, at);
	}
	return false;
}

static bool has_firm_plan(const struct het *h)
{
	for (const struct component *m = h->v; m < h->v + h->count; m++) {
		const struct sch_plan *plan = sch__line_plans(h->c->line, m->job->id);

		if (plan && plan->firm_key)
			return true;
	}
	return false;
}

/* A plan is for the first partition of each component. */
static bool may_plan(const struct het *h, bool has_plan)
{
	for (const struct component *m = h->v; m < h->v + h->count; m++) {
		if (m->request->need.part != sch__first_part(h->c->st, m->job) ||
		    !sch__can_be_planned(h->c, m->job, m->request, m->resv))
			return false;
		if (!has_plan && !sch__may_add_plan(h->c, h->q, h->leader, &m->request->nodes))
			return false;
	}
	return !has_plan || sch__may_keep_plan(h->c, h->q, h->leader, has_firm_plan(h));
}

/* Keeps, improves or makes the plan, as sch__plan_job does for other jobs. */
static void plan(struct het *h)
{
	struct sch_cycle *c = h->c;
	struct sch_plan_summary old = sch__cycle_plans(c, h->leader);

	if (!old.claims && !may_plan(h, old.count > 0)) {
		sch__drop_plans(c, h->q, h->leader);
		return;
	}
	take_off_plans(h);
	bool stands = old.count && plan_all(h, 0), moved = false;

	if (stands && !old.claims && !sch__is_due(c, old.start_usec)) {
		undo_plans(h);
		moved = plan_earliest(h, old.start_usec);
		stands = !moved && plan_all(h, 0);
	} else if (!stands) {
		bool unbounded = sch__plans_beyond_window(c, h->q, h->leader, h->v[0].request);

		moved = plan_earliest(h, unbounded ? INT64_MAX : sch__window_end(c) + 1);
	}
	for (uint32_t k = 0; k < h->count && (moved || (old.count && !stands)); k++) {
		sch__plans_changed(c, h->v[k].job);
		c->settled = false;
	}
	if (moved || stands) {
		sch__count_plans(c, h->q, h->leader, 1);
		sch__pass_plans(c, h->q, h->leader);
	}
}

/* ---- preemption ---- */

static bool fits_without_victims(void *arg, const struct mu_bits *nodes, int64_t wait_usec,
				 struct mu_bits *ret_used)
{
	struct het *h = arg;
	struct sch_scope scope = *h->scope;

	scope.nodes = nodes;
	scope.wait_usec = wait_usec;
	if (!place_all(h, &scope))
		return false;
	for (const struct component *m = h->v; m < h->v + h->count; m++)
		add_placed_nodes(m, ret_used);
	return true;
}

static bool is_over_limit(void *arg, int64_t wait_usec)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};
	const struct het *h = arg;
	struct het trial = *h;

	trial.reason = REASON_None;
	trial.v = mu_arena_dup(h->c->arena, h->v, h->count * sizeof(*h->v));
	trial.order = mu_arena_reserve(h->c->arena, h->count * sizeof(void *));
	for (uint32_t k = 0; k < h->count; k++) {
		trial.order[k] = trial.v + (h->order[k] - h->v);
		add_placed_nodes(&h->v[k], &nodes);
	}
	return !fits_without_victims(&trial, &nodes, wait_usec, &nodes) && trial.reason;
}

static bool is_placed_in_first_partitions(const struct het *h)
{
	for (const struct component *m = h->v; m < h->v + h->count; m++)
		if (m->placed.request->need.part != sch__first_part(h->c->st, m->job))
			return false;
	return true;
}

static bool waits_behind(const struct het *h)
{
	for (const struct component *m = h->v; m < h->v + h->count; m++)
		if (sch__waits_behind(h->c, m->request))
			return true;
	return false;
}

static enum sch_preemption preempt(struct het *h)
{
	struct sch_cycle *c = h->c;
	struct sch_preemptor *who = mu_arena_reserve(c->arena, h->count * sizeof(*who));
	struct sch_victim_search search = {
	    who, h->count, h->scope, .frees_limits = h->frees_limits, fits_without_victims, is_over_limit, h};
	struct sch_victims victims;

	if (sch__cycle_plans(c, h->leader).claims || (!c->st->config.backfill && waits_behind(h)))
		return SCH_NO_PREEMPTION;
	for (uint32_t k = 0; k < h->count; k++) {
		if (h->v[k].resv)
			return SCH_NO_PREEMPTION;
		who[k] = (struct sch_preemptor){h->v[k].job, h->v[k].request};
		if (h->v[k].length_usec > search.length_usec)
			search.length_usec = h->v[k].length_usec;
	}
	size_t trial = sch__begin_trial_for(c, h->leader, false);
	bool found = sch__victims_find(c, &search, &victims);

	sch__journal_rollback(&c->journal, trial);
	if (!found || (victims.gone_usec && !is_placed_in_first_partitions(h)))
		return SCH_NO_PREEMPTION;
	if (!sch__victims_preempt(c, &victims, h->leader))
		return SCH_VICTIMS_LEFT;
	if (!victims.gone_usec) {
		start(h);
		return SCH_STARTED;
	}
	/* The places of the last trial: another search might miss them, or take nodes that no victim frees. */
	for (const struct component *m = h->v; m < h->v + h->count; m++)
		sch__claim(c, &m->placed, victims.gone_usec);
	return SCH_CLAIMED;
}

/* ---- waiting ---- */

/* The first component whose nodes are kept by reservations, and how to say so; NULL if there is none. */
static const struct component *reserved_component(const struct het *h, const char **ret_text)
{
	for (const struct component *m = h->v; m < h->v + h->count && h->c->st->resvs.count; m++) {
		*ret_text = sch__reserved_text(h->c, m->request, m->resv, m->length_usec);
		if (*ret_text)
			return m;
	}
	return NULL;
}

static void hold(struct het *h, uint32_t reason, const char *detail, bool gets_plan)
{
	sch__cycle_reason(h->c, h->q, h->leader, reason, detail);
	if (gets_plan && sch__plans_in(h->c, h->q, h->leader))
		plan(h);
	else
		sch__drop_plans(h->c, h->q, h->leader);
}

static void wait_for_nodes(struct het *h, bool has_new_claim)
{
	struct sch_cycle *c = h->c;
	bool behind = h->defers || waits_behind(h);
	uint32_t reason = behind ? REASON_Priority : REASON_Resources;

	if (has_new_claim) {
		sch__cycle_reason(c, h->q, h->leader, reason, NULL);
		sch__pass_plans(c, h->q, h->leader);
	} else {
		hold(h, reason, NULL,
		     !h->defers && (!behind || c->st->config.backfill || h->leader->plan_claim));
	}
	for (const struct component *m = h->v; m < h->v + h->count; m++)
		sch__wait_for_nodes(c, h->leader, m->request, m->resv);
}

bool sch__het_visit(struct sch_cycle *c, struct sch_queue *q, const struct sch_scope *scope,
		    const struct sch_job *leader)
{
	struct het het = {.c = c, .q = q, .scope = scope, .leader = leader}, *h = &het;
	struct obstacle obstacle = {0};
	const char *text = NULL;
	enum sch_outcome outcome = start_if_fits(h, &obstacle);

	if (outcome != SCH_FITS && (obstacle.reason || h->reason) && sch__awaits_reclaimed_limit(c, leader)) {
		sch__cycle_reason(c, q, leader, obstacle.reason ? obstacle.reason : h->reason,
				  obstacle.detail);
		sch__pass_plans(c, q, leader);
		return false;
	}
	if (outcome == SCH_NOT_NOW) {
		hold(h, obstacle.reason ? obstacle.reason : REASON_PartitionConfig, obstacle.detail, false);
		return false;
	}
	if (outcome == SCH_FITS)
		return true;
	if (h->reason) {
		hold(h, h->reason, NULL, h->reason == REASON_Licenses);
		return false;
	}
	bool defers = h->defers;
	enum sch_preemption preemption = defers ? SCH_NO_PREEMPTION : preempt(h);

	if (preemption == SCH_STARTED || preemption == SCH_VICTIMS_LEFT)
		return preemption == SCH_STARTED;
	const struct component *reserved = preemption == SCH_CLAIMED ? NULL : reserved_component(h, &text);

	h->defers = defers;
	if (!reserved)
		wait_for_nodes(h, preemption == SCH_CLAIMED);
	else if (reserved->resv)
		hold(h, REASON_Reservation, NULL, false);
	else
		hold(h, REASON_ReqNodeNotAvail, text, true);
	return false;
}

bool sch__het_start_if_fits(struct sch_cycle *c, struct sch_queue *q, const struct sch_scope *scope,
			    const struct sch_job *leader)
{
	struct het h = {.c = c, .q = q, .scope = scope, .leader = leader};
	struct obstacle obstacle;

	return start_if_fits(&h, &obstacle) == SCH_FITS;
}

bool sch__het_reclaim(struct sch_cycle *c, struct sch_queue *q, const struct sch_scope *scope,
		      const struct sch_job *leader)
{
	struct het h = {.c = c, .q = q, .scope = scope, .leader = leader};
	struct obstacle obstacle;

	bool is_open = open_components(&h, &obstacle);

	if (is_open && preempt(&h) != SCH_NO_PREEMPTION)
		return true;
	h.frees_limits = sch__reclaims(scope->rights.victims) && (!is_open || h.reason);
	return h.frees_limits && open_components(&h, &obstacle) && preempt(&h) != SCH_NO_PREEMPTION;
}
