/* sched/backfill/visit.c: see visit.h. */
#include "sched/backfill/visit.h"

#include "sched/backfill/claims.h"
#include "sched/backfill/expedite.h"
#include "sched/backfill/het_schedule.h"
#include "sched/backfill/limit_guard.h"
#include "sched/backfill/placement.h"
#include "sched/backfill/plan_quota.h"
#include "sched/backfill/planning.h"
#include "sched/backfill/qos_move.h"
#include "sched/backfill/quota_room.h"
#include "sched/backfill/quota_turn.h"
#include "sched/backfill/victims.h"
#include "sched/backfill/waiting.h"
#include "sched/policy/limit.h"
#include "sched/select/filter.h"
#include "sched/state/array.h"
#include "sched/state/demand.h"
#include "sched/state/het_lookup.h"
#include "sched/state/plan.h"
#include "sched/state/precedence.h"
#include "sched/state/queue.h"
#include "sched/state/recovery.h"
#include "sched/state/resv_index.h"
#include "sched/state/tally.h"

/* Where more jobs resume at once, the rest have their turn at the head of the queue. */
enum { EXPEDITED_PER_SLICE = 32, STEPS_PER_VISIT = 4 };

struct visit {
	struct sch_cycle *c;
	struct sch_queue *q;
	const struct sch_scope *scope;
	struct sch_placement p;
	uint32_t picks;	 /* of the last trial for preemption */
	bool is_refused; /* a limit has kept it from preempting */
};

static void start(struct visit *v)
{
	struct sch_placement *p = &v->p;

	sch__take(v->c, p);
	sch__start(v->c, &p, 1);
}

/* The job neither gets nor keeps nodes in this cycle. */
static void hold(struct visit *v, uint32_t reason, const char *detail)
{
	sch__cycle_reason(v->c, v->q, v->p.job, reason, detail);
	sch__drop_plans(v->c, v->q, v->p.job);
}

static int64_t length_of(const struct visit *v)
{
	return sch__length(sch__job_limit_in(v->p.job, v->q->part));
}

/* ---- preemption ---- */

static bool is_due(const struct sch_cycle *c, const struct sch_job *job)
{
	return job->plan_start_usec && job->plan_start_usec <= c->now_usec && !job->plan_claim;
}

static bool fits_without_victims(void *arg, const struct mu_bits *among, int64_t wait_usec,
				 struct mu_bits *ret_used)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};
	struct visit *v = arg;
	struct sch_cycle *c = v->c;
	const struct sch_request *request = v->p.request;
	struct sch_view view = sch__cycle_view(c, v->scope, v->p.job, v->q->part, NULL);
	struct sch_search search = {&request->need, &request->least, &nodes, &request->required, &view};
	int64_t until = c->now_usec + wait_usec + length_of(v);

	view.own = SCH_OWN_CLAIMS;
	mu_bits_copy(&nodes, among);
	sch__mask_reserved(c, NULL, until, &nodes);
	/* A plan that is due may count on this preemption, and the plans behind it on theirs. */
	if (is_due(c, v->p.job)) {
		until = sch__plan_horizon(c, v->p.job, length_of(v));
		if (!v->scope->urgent)
			view.plans = SCH_SEE_AHEAD;
	}
	v->picks = sch__line_choose(c->line, &search, c->now_usec, until, c->pick);
	if (v->picks && request->need.near && !sch__cpus_are_near(c, &request->need, v->picks))
		v->picks = 0;
	for (uint32_t i = 0; i < v->picks; i++)
		mu_bits_set(ret_used, c->pick[i].node->rank);
	return v->picks > 0;
}

/* Whether preemption has already failed for a job that is no harder to place. */
static bool preemption_has_failed(const struct visit *v)
{
	const struct sch_request_notes *notes = v->p.request->notes;
	const struct sch_job *job = v->p.job;

	return sch__takes_shortcuts(v->c->st) && notes->no_victims_usec &&
	       length_of(v) >= notes->no_victims_usec && notes->no_victims_qos == job->qos &&
	       notes->no_victims_priority >= job->priority && job->reason != REASON_None &&
	       !is_due(v->c, job);
}

static void note_failed_preemption(const struct visit *v)
{
	struct sch_request_notes *notes = v->p.request->notes;

	notes->no_victims_usec = length_of(v);
	notes->no_victims_qos = v->p.job->qos;
	notes->no_victims_priority = v->p.job->priority;
}

static void count_claims_of(struct sch_cycle *c, const struct sch_job *job, int sign)
{
	struct sch_plan_summary plans = sch__cycle_plans(c, job);
	struct sch_demand demand;

	if (!plans.claims || !c->st->accounts.policy.limits)
		return;
	sch__demand_waiting(c->st, job, plans.part, &demand);
	for (uint32_t i = 0; i < plans.claims; i++, c->steps++)
		sch__limit_note(c->st, job, plans.part, &demand, job->time_limit_sec, sign, &c->extra);
}

static void count_claims(struct sch_cycle *c, int sign)
{
	struct mu_map_walk walk;
	uint64_t id = 0;

	mu_map_walk_from_u64(&walk, &c->st->plans, 0);
	for (const struct sch_job *job; (job = mu_map_walk_next_u64(&walk, &id));)
		if (job->plan_claim && !mu_map_get_u64(&c->is_replanned, job->id))
			count_claims_of(c, job, sign);
	for (size_t i = 0; i < c->replanned.count; i++)
		count_claims_of(c, c->replanned.v[i], sign);
}

/* The jobs and tasks that have claims will count under the limits, too. */
static bool leaves_limits_to_claims(struct visit *v)
{
	struct sch_cycle *c = v->c;
	const struct sch_job *job = v->p.job;

	if (!c->claims || !c->st->accounts.policy.limits)
		return true;
	count_claims(c, 1);
	bool allowed =
	    !sch__limit_start(c->st, job, v->q->part, &v->p.demand, job->time_limit_sec, &c->extra);

	count_claims(c, -1);
	return allowed;
}

static bool is_allowed_beside_claims(struct visit *v)
{
	struct sch_cycle *c = v->c;
	const struct sch_job *job = v->p.job;

	/* The limit guard adds the needs of the jobs ahead itself. */
	count_claims_of(c, job, 1);
	bool allowed = sch__place_on_picks(c, v->scope, &v->p, v->picks) == SCH_FITS;

	count_claims_of(c, job, -1);
	return allowed && leaves_limits_to_claims(v);
}

/* An owner that has to wait for its victims ends later than its round has assumed. */
static bool claim_delays_turn(const struct visit *v, int64_t start_usec)
{
	struct sch_quota_load load;

	if (!v->scope->right || !start_usec)
		return false;
	sch__whole_load(v->c, v->p.job, v->q->part, &load);
	return sch__delays_turn(v->c, v->p.job, v->q->part, &load, start_usec + length_of(v));
}

enum preemption { NO_PREEMPTION, STARTED, CLAIMED };

/* Preempts for one task, beside the CLAIMS that its array has already. */
static enum preemption preempt_once(struct visit *v, uint32_t claims)
{
	struct sch_cycle *c = v->c;
	struct sch_preemptor who = {v->p.job, v->p.request};
	struct sch_victim_search search = {
	    &who, 1, v->scope->nodes, length_of(v), fits_without_victims, v, v->scope->victims};
	struct sch_victims victims;

	if (!sch__victims_find(c, &search, &victims)) {
		if (!claims && !v->scope->victims)
			note_failed_preemption(v);
		return NO_PREEMPTION;
	}
	bool allowed = is_allowed_beside_claims(v) && !claim_delays_turn(v, victims.gone_usec);

	v->is_refused = !allowed;
	/* Only the first partition claims for a job. */
	if (!allowed || (victims.gone_usec && sch__first_part(c->st, who.job) != v->q->part)) {
		sch__victims_spare(c, &victims);
		return NO_PREEMPTION;
	}
	if (victims.gone_usec)
		sch__plan_claim(c,
				&(struct sch_plan_draft){who.job, &who.request->need, victims.gone_usec,
							 length_of(v), v->p.pick, v->p.count, .claim = true});
	else
		start(v);
	sch__victims_preempt(c, &victims, who.job);
	return victims.gone_usec ? CLAIMED : STARTED;
}

/* True if the job has started, because its victims are suspended. Otherwise it may have new claims. */
static bool preempt(struct visit *v)
{
	struct sch_cycle *c = v->c;
	const struct sch_job *job = v->p.job;

	if (v->p.resv || preemption_has_failed(v) ||
	    !sch__may_preempt(c, job, v->q->part, &v->p.request->least))
		return false;
	if (!c->st->config.backfill &&
	    (v->q->blocked || mu_bits_intersects(&v->p.request->nodes, &c->awaited)))
		return false;
	enum preemption last = CLAIMED;
	uint32_t claims_before = sch__cycle_plans(c, job).claims;

	for (uint32_t claims = claims_before; last == CLAIMED && claims < sch__plans_wanted(c, job); claims++)
		last = preempt_once(v, claims);
	if (sch__cycle_plans(c, job).claims > claims_before)
		sch__mark_displaced_plans(c, job);
	return last == STARTED;
}

/* ---- a job that does not fit ---- */

static void wait_for_nodes(struct visit *v)
{
	struct sch_cycle *c = v->c;
	const struct sch_job *job = v->p.job;
	bool behind = sch__waits_behind(c, v->p.request);

	sch__cycle_reason(c, v->q, job, behind ? REASON_Priority : REASON_Resources, NULL);
	if (v->is_refused && v->p.allowed_usec == INT64_MAX)
		sch__keep_future_plans(c, v->q, job, v->p.request, NULL);
	else if (v->is_refused && c->st->config.backfill)
		sch__plan_without_preemption(c, v->q, job, v->p.request);
	else if (!behind || c->st->config.backfill || sch__cycle_plans(c, job).claims)
		sch__plan_job(c, v->q, job, v->p.request, v->p.resv, 0);
	else
		sch__drop_plans(c, v->q, job);
	sch__wait_for_nodes(c, job, v->p.request, v->p.resv);
	v->q->waiting++;
}

/* How to say that reservations keep the nodes that the job needs; NULL if they do not. */
static const char *reserved_text(struct visit *v)
{
	struct sch_cycle *c = v->c;
	const struct sch_request *request = v->p.request;
	struct sch_request_notes *notes = request->notes;
	int64_t length = length_of(v);
	uint32_t resvs = sch__resvs_before(c->st, c->now_usec + length);

	if (!v->p.resv && (!resvs || (sch__takes_shortcuts(c->st) && notes->reserved_usec == length)))
		return resvs ? notes->reserved_text : NULL;
	const char *text = sch__resv_kept(c->st, &request->need, v->q->part, &request->nodes,
					  &request->required, v->p.resv, length);

	c->steps += resvs;
	if (!v->p.resv) {
		notes->reserved_usec = length;
		notes->reserved_text = text;
	}
	return text;
}

/* True if the job starts after all. */
static bool find_room(struct visit *v)
{
	const char *reserved = reserved_text(v);

	if (reserved && v->p.resv) {
		hold(v, REASON_Reservation, NULL);
	} else if (reserved) {
		sch__cycle_reason(v->c, v->q, v->p.job, REASON_ReqNodeNotAvail, reserved);
		sch__plan_job(v->c, v->q, v->p.job, v->p.request, NULL, 0);
	} else if (preempt(v)) {
		return true;
	} else {
		wait_for_nodes(v);
	}
	return false;
}

/* ---- limits on nodes ---- */

static bool limits_nodes(uint32_t reason)
{
	return reason == REASON_AssocGrpNodeLimit || reason == REASON_QOSGrpNodeLimit ||
	       reason == REASON_QOSMaxNodePerUserLimit || reason == REASON_QOSMaxNodePerAccount;
}

/* The job may not have as many new nodes as it needs, but it may join its group where that runs already. It gets no
 * plan, and nobody is preempted for it. */
static enum sch_outcome place_with_group(struct visit *v)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};
	struct sch_cycle *c = v->c;
	struct sch_scope with_group = *v->scope;

	v->p.request = sch__cycle_request(c, v->p.job, v->q->part);
	int64_t more = v->p.request->notes->reason
			   ? -1
			   : sch__limit_nodes(c->st, v->p.job, v->q->part, &c->extra, &nodes);

	if (more < 0)
		return SCH_NO_ROOM;
	c->steps += mu_bits_count(&nodes);
	mu_bits_and(&nodes, v->scope->nodes);
	with_group.nodes = &nodes;
	enum sch_outcome outcome = sch__place_in_any_resv(c, &with_group, &v->p);

	return more && outcome == SCH_NO_ROOM ? sch__place_in_any_resv(c, v->scope, &v->p) : outcome;
}

/* ---- one task ---- */

static bool has_job_id(const struct sch_cycle *c, const struct sch_job *job)
{
	return !job->tasks || c->ids < sch__ids_left(c->st);
}

/* True if it starts in spite of OBSTACLE. */
static bool meet_obstacle(struct visit *v, uint32_t obstacle)
{
	bool may_join = limits_nodes(obstacle) && has_job_id(v->c, v->p.job);
	enum sch_outcome outcome = may_join ? place_with_group(v) : SCH_NO_ROOM;

	if (outcome == SCH_FITS) {
		start(v);
		return true;
	}
	bool is_planned =
	    !sch__rare(v->p.job)->resv_want && sch__is_planned_at_limit(v->c, v->q, v->p.job, obstacle);
	const struct sch_request *request =
	    is_planned ? sch__cycle_request(v->c, v->p.job, v->q->part) : NULL;

	sch__cycle_reason(v->c, v->q, v->p.job, outcome == SCH_OVER_LIMIT ? v->p.reason : obstacle, NULL);
	if (request && !request->notes->reason)
		sch__plan_at_limit(v->c, v->q, v->p.job, request);
	else
		sch__drop_plans(v->c, v->q, v->p.job);
	sch__wait_for_limit(v->c, v->q, v->p.job, obstacle);
	return false;
}

/* True if the job, or a task of it, starts. */
static bool try_task(struct sch_cycle *c, struct sch_queue *q, const struct sch_scope *scope,
		     const struct sch_job *job)
{
	struct visit visit = {.c = c, .q = q, .scope = scope, .p.job = job}, *v = &visit;

	c->steps += STEPS_PER_VISIT;
	if (job->het_count)
		return sch__het_visit(c, q, scope, job);
	if (sch__move_to_best_qos(c, q, job)) {
		sch__pass_plans(c, q, job);
		return false;
	}
	uint32_t obstacle = sch__cycle_obstacle(c, job, q->part);

	if (obstacle)
		return meet_obstacle(v, obstacle);
	if (!has_job_id(c, job)) {
		hold(v, REASON_JobArrayTaskLimit, "all job ids are used");
		return false;
	}
	v->p.request = sch__expedite_request(c, scope, job, q->part);
	if (v->p.request->notes->reason) {
		hold(v, v->p.request->notes->reason, v->p.request->notes->detail);
		return false;
	}
	enum sch_outcome outcome = sch__place_in_any_resv(c, scope, &v->p);

	if (outcome == SCH_FITS && c->awaits_plans_ahead) {
		sch__cycle_reason(c, q, job, REASON_Priority, NULL);
		sch__pass_plans(c, q, job);
		return false;
	}
	if (outcome == SCH_FITS) {
		start(v);
		return true;
	}
	if (outcome == SCH_NO_ROOM)
		return find_room(v);
	if (v->p.reason == REASON_Licenses) {
		sch__cycle_reason(c, q, job, REASON_Licenses, NULL);
		sch__plan_job(c, q, job, v->p.request, v->p.resv, 0);
		return false;
	}
	if (outcome != SCH_DEFERS) {
		hold(v, v->p.reason, NULL);
		return false;
	}
	sch__cycle_reason(c, q, job, v->p.reason, NULL);
	if (v->p.allowed_usec < INT64_MAX)
		sch__plan_job(c, q, job, v->p.request, v->p.resv, v->p.allowed_usec);
	else
		sch__keep_future_plans(c, q, job, v->p.request, v->p.resv);
	sch__wait_for_nodes(c, job, v->p.request, v->p.resv);
	q->waiting++;
	return false;
}

bool sch__visit(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job)
{
	struct sch_scope scope = {.nodes = &c->available};

	if (sch__all_started(c, job))
		return true;
	if (sch__cycle_withholds(c, job)) {
		c->steps++;
		sch__pass_plans(c, q, job);
		return true;
	}
	if (sch__resume_is_expediting(job)) {
		MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};

		sch__expedite_enter(c, job, &nodes);
		scope.nodes = &nodes;
		try_task(c, q, &scope, job);
		sch__expedite_leave(c, job);
		return true;
	}
	while (try_task(c, q, &scope, job) && !sch__all_started(c, job))
		if (sch__cycle_exhausted(c))
			return false;
	return true;
}

/* ---- before the queue ---- */

bool sch__start_if_fits(struct sch_cycle *c, struct sch_queue *q, const struct sch_scope *scope,
			const struct sch_job *job)
{
	struct visit v = {.c = c, .q = q, .scope = scope, .p.job = job};

	if (!sch__queue_is_open(q) || sch__all_started(c, job) || sch__cycle_withholds(c, job))
		return false;
	if (job->het_count)
		return sch__het_start_if_fits(c, q, scope, job);
	if (sch__cycle_obstacle(c, job, q->part) || !has_job_id(c, job))
		return false;
	v.p.request = sch__expedite_request(c, scope, job, q->part);
	if (v.p.request->notes->reason || sch__place_in_any_resv(c, scope, &v.p) != SCH_FITS)
		return false;
	/* A job within its quota goes before the queue, where no limit guard has seen the claims yet. */
	if (scope->right && !sch__cycle_plans(c, job).claims && !leaves_limits_to_claims(&v))
		return false;
	start(&v);
	return true;
}

bool sch__reclaim_nodes(struct sch_cycle *c, struct sch_queue *q, const struct sch_scope *scope,
			const struct sch_job *job)
{
	struct visit v = {.c = c, .q = q, .scope = scope, .p.job = job};

	if (job->het_count)
		return sch__het_reclaim(c, q, scope, job);
	v.p.request = sch__cycle_request(c, job, q->part);
	if (!has_job_id(c, job) || sch__place_in_any_resv(c, scope, &v.p) == SCH_NOT_NOW || v.p.resv)
		return false;
	return preempt_once(&v, sch__cycle_plans(c, job).claims) != NO_PREEMPTION;
}

static bool start_expedited(struct sch_cycle *c, const struct sch_job *job, bool same_nodes)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};
	struct sch_scope scope = {.nodes = &nodes, .urgent = true, .same_nodes = same_nodes};
	bool started = false;

	sch__expedite_enter(c, job, &nodes);
	for (struct sch_queue *q = c->queue; q < c->queue + c->queue_count && !started; q++)
		if (mu_map_get_u64(&q->part->queue, sch__queue_key_in(c->st, job, q->part)) == job)
			started = sch__start_if_fits(c, q, &scope, job);
	sch__expedite_leave(c, job);
	return started;
}

/* Adds the nodes of the job's claim at INDEX, for all components. */
static void add_claimed_nodes(struct sch_cycle *c, const struct sch_job *job, uint32_t index,
			      struct mu_bits *nodes)
{
	for (uint32_t k = 0; k < sch__het_size(job); k++) {
		const struct sch_plan *plan =
		    sch__line_plans(sch__cycle_line(c), sch__het_part(c->st, job, k)->id);

		for (uint32_t i = 0; plan && i < index; i++)
			plan = plan->next;
		for (uint32_t i = 0; plan && plan->claim && i < plan->count; i++)
			mu_bits_set(nodes, plan->pick[i].node->rank);
	}
}

/* A claim was checked against the plans of other jobs on its own nodes only. Elsewhere the job has its turn in the queue.
 * That also holds for each task of an array. */
static void start_on_claims(struct sch_cycle *c, const struct sch_job *job, const struct sch_part *part)
{
	uint32_t waiting = 0; /* The claims that were tried in vain stay at the head of the list. */

	for (uint32_t left = sch__cycle_plans(c, job).claims; left > 0 && !sch__cycle_is_full(c); left--) {
		MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};
		struct sch_scope scope = {.nodes = &nodes, .urgent = true};

		add_claimed_nodes(c, job, waiting, &nodes);
		mu_bits_and(&nodes, &c->available);
		if (!sch__start_if_fits(c, sch__queue_of(c, part), &scope, job))
			waiting++;
	}
}

void sch__start_expedited_jobs(struct sch_cycle *c)
{
	const struct sch_state *st = c->st;
	uint32_t tries = 0;

	for (const struct sch_job *job = sch__keeper_next(st, NULL);
	     job && tries < EXPEDITED_PER_SLICE && !sch__cycle_is_full(c); job = sch__keeper_next(st, job)) {
		if (!job->queued)
			continue;
		tries++;
		if (!start_expedited(c, job, true))
			start_expedited(c, job, false);
	}
}

bool sch__start_claims(struct sch_cycle *c, bool is_before_owners)
{
	const struct sch_state *st = c->st;
	struct mu_map_walk walk;
	uint64_t id = 0;
	bool has_tried_all = true;

	mu_map_walk_from_u64(&walk, &st->plans, 0);
	for (const struct sch_job *job; c->claims && (job = mu_map_walk_next_u64(&walk, &id));) {
		const struct sch_part *part =
		    job->plan_claim && job->queued ? sch__first_part(st, job) : NULL;

		if (part && is_before_owners && sch__claim_may_yield(c, job))
			has_tried_all = false;
		else if (part)
			start_on_claims(c, job, part);
	}
	return has_tried_all;
}
