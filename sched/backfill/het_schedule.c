/* sched/backfill/het_schedule.c: see het_schedule.h. */
#include "sched/backfill/het_schedule.h"

#include "sched/backfill/expedite.h"
#include "sched/backfill/limit_guard.h"
#include "sched/backfill/placement.h"
#include "sched/backfill/plan_quota.h"
#include "sched/backfill/planning.h"
#include "sched/backfill/victims.h"
#include "sched/backfill/waiting.h"
#include "sched/policy/quota_ledger.h"
#include "sched/select/choose.h"
#include "sched/select/filter.h"
#include "sched/state/het_lookup.h"
#include "sched/state/plan.h"
#include "sched/state/queue.h"
#include "sched/state/room.h"
#include "sched/state/tally.h"

struct component {
	const struct sch_job *job;
	/* The first partition and reservation in which it may start some day. It waits and is planned there. */
	const struct sch_request *request;
	const struct sch_resv *resv;
	int64_t length_usec;
	struct sch_placement placed; /* in the present trial */
	bool is_taken;
	struct sch_line_lic *licenses;
	const struct sch_plan *old_plan;
	struct sch_plan *plan;
};

/* How one node was before a component took a part of it. */
struct undo {
	struct undo *before;
	const struct sch_node *node;
	const Mu__AllocNode *row;
	bool exclusive, available;
	struct sch_guest *guest;
	struct sch_line_end *ends;
};

struct het {
	struct sch_cycle *c;
	struct sch_queue *q;
	const struct sch_scope *scope;
	const struct sch_job *leader;
	struct component *v;
	struct component **order; /* in which they are placed */
	uint32_t count;
	bool apart; /* no two components may share a node */
	struct undo *undo;
	size_t begun;
	uint32_t reason; /* what was in the way of the last trials, beside room */
	bool defers;	 /* that was a job ahead which needs the same limit */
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
		if (!found.reason) {
			const struct sch_request *request =
			    sch__expedite_request(h->c, h->scope, m->job, part);

			if (!request->notes->reason)
				return request;
			found = (struct obstacle){request->notes->reason, request->notes->detail};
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

	if (!sch__since(c->st, SCH_LEVEL_TASK_LAYOUT))
		return false;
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

/* False if some component can run nowhere. */
static bool open_components(struct het *h, struct obstacle *ret)
{
	struct sch_cycle *c = h->c;

	h->count = sch__het_size(h->leader);
	h->v = mu_arena_alloc(c->arena, h->count * sizeof(h->v[0]));
	h->order = mu_arena_alloc(c->arena, h->count * sizeof(void *));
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
	}
	sch__cycle_line(c);
	h->apart = can_be_apart(h);
	return true;
}

/* ---- taking nodes for a trial, and giving them back ---- */

static void take(struct het *h, struct component *m)
{
	struct sch_cycle *c = h->c;

	for (uint32_t i = 0; i < m->placed.count; i++) {
		const struct sch_node *n = m->placed.pick[i].node;
		struct undo undo = {.before = h->undo,
				    .node = n,
				    .row = m->placed.start->alloc[i],
				    .exclusive = m->placed.request->need.exclusive,
				    .available = mu_bits_test(&c->available, n->rank),
				    .guest = c->overlay.guest ? c->overlay.guest[n->rank] : NULL,
				    .ends = sch__line_own_ends(c->line, n)};

		h->undo = mu_arena_dup(c->arena, &undo, sizeof undo);
	}
	sch__take(c, &m->placed);
	m->is_taken = true;
	m->licenses = sch__rare(m->job)->licenses ? c->line->lic : NULL;
}

static void give_back_all(struct het *h)
{
	struct sch_cycle *c = h->c;

	for (; h->undo; h->undo = h->undo->before) {
		const struct undo *u = h->undo;

		sch__room_give_row(sch__overlay_own(&c->overlay, u->node, c->arena), u->node, u->row,
				   u->exclusive);
		if (u->available)
			mu_bits_set(&c->available, u->node->rank);
		if (c->overlay.guest)
			c->overlay.guest[u->node->rank] = u->guest;
		c->line->ends[u->node->rank] = u->ends;
	}
	c->begun.count = h->begun;
	for (struct component *m = h->v; m < h->v + h->count; m++) {
		if (m->is_taken && m->licenses)
			m->licenses->dead = true;
		if (m->is_taken && c->ledger)
			sch__ledger_cancel(c->ledger, m->job, SCH_CHARGE_START);
		if (m->is_taken && c->st->accounts.policy.limits) {
			sch__limit_note(c->st, m->job, m->placed.request->need.part, &m->placed.demand,
					m->job->time_limit_sec, -1, &c->extra);
			sch__limit_guard_give_back(c, m->job);
		}
		m->is_taken = false;
	}
}

/* Tries M in each of its partitions and reservations, and takes the first place that it gets. */
static bool place_component(struct het *h, const struct sch_scope *scope, struct component *m)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};
	struct sch_scope own = *scope;
	struct obstacle obstacle = {0};
	uint32_t at = 0;

	mu_bits_copy(&nodes, scope->nodes);
	for (const struct undo *u = h->apart ? h->undo : NULL; u; u = u->before)
		mu_bits_clear(&nodes, u->node->rank);
	if (h->apart)
		leave_required_nodes(h, m, &nodes);
	own.nodes = &nodes;
	for (const struct sch_request *request; (request = next_request(h, m, &at, &obstacle));) {
		m->placed = (struct sch_placement){.job = m->job, .request = request};
		enum sch_outcome outcome = sch__place_in_any_resv(h->c, &own, &m->placed);

		if (outcome == SCH_FITS) {
			take(h, m);
			return true;
		}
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

static bool place_all(struct het *h, const struct sch_scope *scope)
{
	h->begun = h->c->begun.count;
	for (uint32_t i = 0; i < h->count; i++)
		if (!place_component(h, scope, h->order[i])) {
			give_back_all(h);
			return false;
		}
	return true;
}

static void start(struct het *h)
{
	struct sch_placement **placed = mu_arena_reserve(h->c->arena, h->count * sizeof(void *));

	for (uint32_t k = 0; k < h->count; k++)
		placed[k] = &h->v[k].placed;
	sch__start(h->c, placed, h->count);
}

static bool start_if_fits(struct het *h)
{
	struct sch_scope as_planned = *h->scope;

	as_planned.planned_nodes = true;
	if (!place_all(h, h->scope) &&
	    !(sch__cycle_plans(h->c, h->leader).count && place_all(h, &as_planned)))
		return false;
	start(h);
	return true;
}

/* ---- planning ---- */

static struct sch_view view_of(const struct het *h, const struct component *m)
{
	struct sch_view view = sch__cycle_view(h->c, h->scope, m->job, m->request->need.part, m->resv);

	view.own = SCH_OWN_ALL;
	return view;
}

/* Takes the plans off the timeline and out of the quota, and remembers them. */
static void lift_plans(struct het *h)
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
		struct sch_plan_draft draft = {m->job, search.need, at_usec, m->length_usec, .pick = c->pick};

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
		if (plan_all(h, at))
			return true;
		at = sch__line_after(c->line, at);
	}
	return false;
}

static void note_changed_plans(struct het *h)
{
	for (const struct component *m = h->v; m < h->v + h->count; m++)
		sch__plans_changed(h->c, m->job);
	h->c->settled = false;
}

static void count_plan(struct het *h)
{
	sch__quota_count(h->c, h->q, h->leader, 1);
	sch__pass_plans(h->c, h->q, h->leader);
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
		    (m->resv && m->resv->part_count))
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
	lift_plans(h);
	bool stands = old.count && plan_all(h, 0), moved = false;

	if (stands && !old.claims && old.start_usec > c->now_usec + 1) {
		undo_plans(h);
		moved = plan_earliest(h, old.start_usec);
		stands = !moved && plan_all(h, 0);
	} else if (!stands) {
		bool unbounded = sch__plans_beyond_window(c, h->q, h->leader, h->v[0].request);

		moved = plan_earliest(h, unbounded ? INT64_MAX : c->window_end_usec + 1);
	}
	if (moved || (old.count && !stands))
		note_changed_plans(h);
	if (moved || stands)
		count_plan(h);
}

/* ---- preemption ---- */

static bool place_all_on(struct het *h, const struct mu_bits *nodes, int64_t wait_usec)
{
	struct sch_scope scope = *h->scope;

	scope.nodes = nodes;
	scope.wait_usec = wait_usec;
	return place_all(h, &scope);
}

static bool fits_without_victims(void *arg, const struct mu_bits *nodes, int64_t wait_usec,
				 struct mu_bits *ret_used)
{
	struct het *h = arg;

	if (!place_all_on(h, nodes, wait_usec))
		return false;
	for (const struct undo *u = h->undo; u; u = u->before)
		mu_bits_set(ret_used, u->node->rank);
	give_back_all(h);
	return true;
}

/* Claims the places of the last trial. Another search might miss them, or take nodes that no victim frees. */
static bool claim(struct het *h, int64_t at_usec)
{
	for (const struct component *m = h->v; m < h->v + h->count; m++)
		if (m->placed.request->need.part != sch__first_part(h->c->st, m->job))
			return false;
	lift_plans(h);
	for (struct component *m = h->v; m < h->v + h->count; m++) {
		struct sch_plan_draft draft = {.job = m->job,
					       .need = &m->placed.request->need,
					       .start_usec = at_usec,
					       .length_usec = m->length_usec,
					       .pick = m->placed.pick,
					       .count = m->placed.count,
					       .claim = true};

		m->plan = sch__line_plan(h->c->line, &draft);
	}
	note_changed_plans(h);
	if (h->scope->victims)
		sch__recount_plans(h->c, h->leader);
	else
		count_plan(h);
	h->c->claims = true;
	return true;
}

static bool waits_behind(const struct het *h)
{
	for (const struct component *m = h->v; m < h->v + h->count; m++)
		if (sch__waits_behind(h->c, m->request))
			return true;
	return false;
}

enum preemption { NO_PREEMPTION, STARTED, CLAIMED };

static enum preemption preempt(struct het *h)
{
	struct sch_cycle *c = h->c;
	struct sch_preemptor *who = mu_arena_reserve(c->arena, h->count * sizeof(*who));
	struct sch_victim_search search = {who, h->count,	  h->scope->nodes, 0, fits_without_victims,
					   h,	h->scope->victims};
	struct sch_victims victims;

	if (sch__cycle_plans(c, h->leader).claims || (!c->st->config.backfill && waits_behind(h)))
		return NO_PREEMPTION;
	for (uint32_t k = 0; k < h->count; k++) {
		if (h->v[k].resv)
			return NO_PREEMPTION;
		who[k] = (struct sch_preemptor){h->v[k].job, h->v[k].request};
		if (h->v[k].length_usec > search.length_usec)
			search.length_usec = h->v[k].length_usec;
	}
	if (!sch__victims_find(c, &search, &victims))
		return NO_PREEMPTION;
	bool waits = victims.gone_usec != 0;

	if (!(waits ? claim(h, victims.gone_usec) : place_all_on(h, &victims.nodes, 0))) {
		sch__victims_spare(c, &victims);
		return NO_PREEMPTION;
	}
	if (!waits)
		start(h);
	sch__victims_preempt(c, &victims, h->leader);
	return waits ? CLAIMED : STARTED;
}

/* ---- waiting ---- */

/* The first component whose nodes are kept by reservations, and how to say so; NULL if there is none. */
static const struct component *reserved_component(const struct het *h, const char **ret_text)
{
	for (const struct component *m = h->v; m < h->v + h->count && h->c->st->resvs.count; m++) {
		const struct sch_request *r = m->request;

		*ret_text = sch__resv_kept(h->c->st, &r->need, r->need.part, &r->nodes, &r->required, m->resv,
					   m->length_usec);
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

	if (has_new_claim)
		sch__cycle_reason(c, h->q, h->leader, reason, NULL);
	else
		hold(h, reason, NULL,
		     !h->defers && (!behind || c->st->config.backfill || h->leader->plan_claim));
	for (const struct component *m = h->v; m < h->v + h->count; m++)
		sch__wait_for_nodes(c, h->leader, m->request, m->resv);
	h->q->waiting++;
}

bool sch__het_visit(struct sch_cycle *c, struct sch_queue *q, const struct sch_scope *scope,
		    const struct sch_job *leader)
{
	struct het het = {.c = c, .q = q, .scope = scope, .leader = leader}, *h = &het;
	struct obstacle obstacle;
	const char *text = NULL;

	if (!open_components(h, &obstacle)) {
		hold(h, obstacle.reason ? obstacle.reason : REASON_PartitionConfig, obstacle.detail, false);
		return false;
	}
	if (start_if_fits(h))
		return true;
	if (h->reason) {
		hold(h, h->reason, NULL, h->reason == REASON_Licenses);
		return false;
	}
	bool defers = h->defers;
	enum preemption preemption = defers ? NO_PREEMPTION : preempt(h);

	if (preemption == STARTED)
		return true;
	const struct component *reserved = preemption == CLAIMED ? NULL : reserved_component(h, &text);

	h->defers = defers;
	if (!reserved)
		wait_for_nodes(h, preemption == CLAIMED);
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

	return open_components(&h, &obstacle) && start_if_fits(&h);
}

bool sch__het_reclaim(struct sch_cycle *c, struct sch_queue *q, const struct sch_scope *scope,
		      const struct sch_job *leader)
{
	struct het h = {.c = c, .q = q, .scope = scope, .leader = leader};
	struct obstacle obstacle;

	return open_components(&h, &obstacle) && preempt(&h) != NO_PREEMPTION;
}
