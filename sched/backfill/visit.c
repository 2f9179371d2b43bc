/* sched/backfill/visit.c: see visit.h. */
#include "sched/backfill/visit.h"

#include "sched/backfill/changes.h"
#include "sched/backfill/charges.h"
#include "sched/backfill/gap_fill.h"
#include "sched/backfill/held_limits.h"
#include "sched/backfill/het_schedule.h"
#include "sched/backfill/home_search.h"
#include "sched/backfill/leaving.h"
#include "sched/backfill/limit_guard.h"
#include "sched/backfill/memo.h"
#include "sched/backfill/other_kinds.h"
#include "sched/backfill/plan_bounds.h"
#include "sched/backfill/planning.h"
#include "sched/backfill/qos_move.h"
#include "sched/backfill/suitable_cpus.h"
#include "sched/backfill/victim_nodes.h"
#include "sched/backfill/waiting.h"
#include "sched/policy/limit_reason.h"
#include "sched/state/held_nodes.h"
#include "sched/state/het_lookup.h"
#include "sched/state/array.h"
#include "sched/state/plan.h"
#include "sched/state/precedence.h"
#include "sched/state/queue.h"
#include "sched/state/recovery.h"

/* Where more jobs resume at once, the rest go at the head of the queue. */
enum { EXPEDITED_PER_SLICE = 32, STEPS_PER_VISIT = 6 };
/* In one slice. The other jobs that could reclaim held nodes wait for their turn. */
enum { SEARCHES_FOR_HELD_NODES_MAX = 4 };

/* One task of a job that is not heterogeneous. */
struct visit {
	struct sch_cycle *c;
	struct sch_queue *q;
	const struct sch_scope *scope;
	struct sch_placement p;
	uint32_t obstacle; /* see sch__cycle_obstacle */
	uint32_t picks;	   /* of the last trial for preemption */
	bool is_refused;   /* a limit has kept it from preempting */
	bool frees_limits; /* as in sch_victim_search */
	bool is_trial;	   /* it stands for its class, and only asks whether it has victims */
	bool is_at_turn;   /* in the queue */
	bool rests;	   /* see changes.h */
	bool lacks_room;   /* it rests, and no changed node has room now, even without its victims */
	bool has_searched; /* for victims, because the quick test has found room */
	bool is_shortened; /* it looks for victims with its --time-min */
};

static int64_t length_of(const struct visit *v)
{
	if (v->is_shortened)
		return sch__claim_length(v->c->st, v->p.job, v->q->part);
	return sch__length(sch__job_limit_in(v->p.job, v->q->part));
}

/* ---- starting ---- */

static bool has_job_id(const struct sch_cycle *c, const struct sch_job *job)
{
	return !job->tasks || c->decision.ids < sch__ids_left(c->st);
}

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
	int64_t more = sch__limit_nodes(c->st, v->p.job, v->q->part, &c->extra, &nodes);

	if (more < 0)
		return SCH_NO_ROOM;
	c->steps += mu_bits_count(&nodes);
	mu_bits_and(&nodes, v->scope->nodes);
	with_group.nodes = &nodes;
	enum sch_outcome outcome = sch__place(c, &with_group, &v->p);

	return more && outcome == SCH_NO_ROOM ? sch__place(c, v->scope, &v->p) : outcome;
}

static void look_at_changed_nodes(struct visit *v)
{
	struct sch_cycle *c = v->c;
	const struct sch_job *job = v->p.job;
	struct sch_view view = {.rank = sch__rank(c->st, job, v->q->part), .group = job->id};

	v->rests = sch__rests(c, job, v->p.request);
	if (!v->rests)
		return;
	if (sch__is_gap_filler(c->st, job, v->q->part))
		view.plans = SCH_SEE_CLAIMS;
	v->lacks_room = !sch__any_has_room(c, job, v->p.request, &view, c->now_usec + length_of(v),
					   sch__changed_nodes(c));
}

static enum sch_outcome place_request(struct visit *v)
{
	if (v->obstacle)
		return place_with_group(v);
	if (v->is_at_turn)
		look_at_changed_nodes(v);
	return v->lacks_room ? SCH_NO_ROOM : sch__place(v->c, v->scope, &v->p);
}

/* Looks for a place now, and takes nothing. */
static enum sch_outcome place(struct visit *v)
{
	struct sch_cycle *c = v->c;
	size_t trial = sch__begin_trial_for(c, v->p.job, true);
	enum sch_outcome outcome = SCH_NOT_NOW;

	v->obstacle = sch__cycle_obstacle(c, v->p.job, v->q->part);
	if (!v->obstacle || limits_nodes(v->obstacle)) {
		v->p.request = sch__scope_request(c, v->scope, v->p.job, v->q->part);
		if (!v->p.request->reason && has_job_id(c, v->p.job))
			outcome = place_request(v);
	}
	if (outcome == SCH_OVER_LIMIT)
		outcome = sch__place_on_other_kinds(c, v->scope, &v->p);
	sch__journal_rollback(&c->journal, trial);
	return outcome;
}

static void start(struct visit *v)
{
	struct sch_placement *p = &v->p;

	sch__start(v->c, &p, 1);
}

static bool may_be_tried(const struct sch_cycle *c, const struct sch_queue *q, const struct sch_job *job)
{
	return sch__queue_is_open(q) && !sch__all_started(c, job) && !sch__cycle_withholds(c, job);
}

static bool start_in_scope(struct sch_cycle *c, struct sch_queue *q, const struct sch_scope *scope,
			   const struct sch_job *job)
{
	struct visit v = {.c = c, .q = q, .scope = scope, .p.job = job};

	if (!may_be_tried(c, q, job))
		return false;
	if (job->het_count)
		return sch__het_start_if_fits(c, q, scope, job);
	if (place(&v) != SCH_FITS)
		return false;
	start(&v);
	return true;
}

/* ---- preemption ---- */

static bool is_due(const struct visit *v)
{
	const struct sch_job *job = v->p.job;

	return sch__is_due(v->c, job->plan_start_usec) && !job->plan_claim;
}

/* A search for nodes from now until some time. */
struct timed_search {
	const struct visit *v;
	struct sch_search search;
	int64_t until_usec;
};

static uint32_t choose_among(void *arg, const struct mu_bits *nodes)
{
	const struct timed_search *timed = arg;
	struct sch_cycle *c = timed->v->c;
	struct sch_search search = timed->search;

	search.nodes = nodes;
	return sch__line_choose(c->line, &search, c->now_usec, timed->until_usec, c->pick);
}

static uint32_t choose_with_rights(void *arg, const struct mu_bits *nodes)
{
	const struct timed_search *timed = arg;
	const struct visit *v = timed->v;
	struct sch_home_search on_homes = {&v->scope->rights,  v->p.job,     v->p.request, timed->until_usec,
					   timed->search.view, choose_among, arg};

	if (on_homes.rights->homes)
		return sch__choose_on_homes(v->c, &on_homes, nodes);
	return choose_among(arg, nodes);
}

static uint32_t choose_until(const struct visit *v, const struct sch_search *search, int64_t until_usec)
{
	struct timed_search timed = {v, *search, until_usec};

	return sch__choose_on_suitable_cpus(v->c, search->need, search->nodes, choose_with_rights, &timed);
}

/* Which plans a job that preempts has to respect. Returns until when, if its victims take WAIT_USEC to leave. */
static int64_t find_preempting_view(const struct visit *v, int64_t wait_usec, struct sch_view *ret)
{
	*ret = sch__rights_view(v->c->st, &v->scope->rights, v->p.job, v->q->part, NULL);
	ret->own = SCH_OWN_CLAIMS;
	ret->cores_masked = true;
	if (!is_due(v) || v->scope->rights.goes_first)
		return v->c->now_usec + wait_usec + length_of(v);
	/* A plan that is due may count on this preemption, and the plans behind it on theirs. */
	ret->plans = SCH_SEE_AHEAD;
	return sch__plan_horizon(v->c, v->p.job, length_of(v));
}

static bool fits_without_victims(void *arg, const struct mu_bits *among, int64_t wait_usec,
				 struct mu_bits *ret_used)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};
	struct visit *v = arg;
	struct sch_cycle *c = v->c;
	const struct sch_request *request = v->p.request;
	struct sch_view view;
	struct sch_search search = {&request->need, &request->least, &nodes, &request->required, &view};
	int64_t until = c->now_usec + wait_usec + length_of(v);

	if (v->obstacle && sch__cycle_obstacle(c, v->p.job, v->q->part))
		return false;
	size_t trial = sch__journal_begin(&c->journal);

	sch__hide_reserved(c, NULL, until);
	mu_bits_copy(&nodes, among);
	sch__mask_reserved(c, NULL, until, &nodes);
	v->picks = choose_until(v, &search, find_preempting_view(v, wait_usec, &view));
	/* A witness may have chosen more or other homes than a real job would, so their limits say nothing. */
	if (v->picks && v->frees_limits && v->scope->rights.spare_homes != SCH_ANY_HOMES &&
	    sch__place_on_picks(c, v->scope, &v->p, v->picks) == SCH_OVER_LIMIT)
		v->picks = 0;
	sch__journal_rollback(&c->journal, trial);
	for (uint32_t i = 0; i < v->picks; i++)
		mu_bits_set(ret_used, c->pick[i].node->rank);
	return v->picks > 0;
}

static bool is_over_limit(void *arg, int64_t wait_usec)
{
	struct visit *v = arg;
	struct sch_scope later = *v->scope;
	struct sch_placement p = v->p;

	later.wait_usec = wait_usec;
	sch__hide_reserved(v->c, NULL, v->c->now_usec + wait_usec + length_of(v));
	v->is_refused = sch__place_on_picks(v->c, &later, &p, v->picks) == SCH_OVER_LIMIT;
	return v->is_refused;
}

/* Most searches in a long queue fail for the plans, and the quick test spares those their lists and trials. */
static bool search_victims(struct visit *v, const struct sch_victim_search *search, struct sch_victims *ret)
{
	if (search->with_room && sch__takes_shortcuts(v->c->st)) {
		struct sch_view view;
		int64_t until_usec = find_preempting_view(v, 0, &view);

		if (!sch__has_room_beside_plans(v->c, search, &view, until_usec))
			return false;
	}
	v->has_searched = true;
	return sch__victims_find(v->c, search, ret);
}

/* A job that may also end safe jobs of its own account can have other nodes in place of the homes that those give up. POSSIBLE are
 * the nodes of ROOM that could be its homes as things are. */
static bool find_victims_beyond_homes(struct visit *v, struct sch_victim_search search,
				      const struct mu_bits *room, const struct mu_bits *possible,
				      struct sch_victims *ret)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};
	MU_CLEANUP(mu_bits_free) struct mu_bits unusable = {0};
	struct sch_cycle *c = v->c;
	const struct sch_quota_holder *holder = v->scope->rights.homes;
	const struct mu_bits *homes = &c->ledger->homes->of[holder->index].nodes;
	uint32_t needed = v->p.request->least.nodes;

	mu_bits_copy(&nodes, &v->p.request->nodes);
	mu_bits_and(&nodes, &c->st->usable);
	mu_bits_copy(&unusable, homes);
	mu_bits_andnot(&unusable, &nodes);
	if (needed == 1 && !mu_bits_count(&unusable)) /* It fits on any home that it can empty. */
		return false;
	mu_bits_copy(&nodes, room);
	mu_bits_andnot(&nodes, homes);
	mu_bits_or(&nodes, possible);
	search.with_room = &nodes;
	search.also_on = &unusable;
	return sch__homes_among(c, holder, &nodes) + mu_bits_count(&unusable) >= needed &&
	       search_victims(v, &search, ret);
}

/* Searches on the nodes of ROOM that could be the job's homes. */
static bool find_victims_on_homes(struct visit *v, struct sch_victim_search search,
				  const struct mu_bits *room, struct sch_victims *ret)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};
	struct sch_cycle *c = v->c;
	const struct sch_rights *rights = &v->scope->rights;
	struct sch_home_search homes = {rights, v->p.job, v->p.request,
					.end_usec = c->now_usec + search.length_usec};

	sch__possible_homes(c, &homes, &nodes);
	mu_bits_and(&nodes, room);
	search.with_room = &nodes;
	if (sch__homes_among(c, rights->homes, &nodes) >= v->p.request->least.nodes &&
	    search_victims(v, &search, ret))
		return true;
	return rights->victims == SCH_BORROWING_AND_LOWER_JOBS &&
	       find_victims_beyond_homes(v, search, room, &nodes, ret);
}

/* Finds victims for one more task, beside the claims that the job has, and its place without them. Takes nothing. */
static bool find_victims(struct visit *v, bool frees_limits, struct sch_victims *ret)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits room = {0};
	struct sch_cycle *c = v->c;
	const struct sch_job *job = v->p.job;
	const struct sch_rights *rights = &v->scope->rights;
	struct sch_preemptor who = {job, v->p.request};
	struct sch_victim_search search = {
	    &who, 1, v->scope, length_of(v), .fits = fits_without_victims, is_over_limit, v};
	struct sch_plan_summary plans = sch__cycle_plans(c, job);
	/* Where a job has a block to itself, victims on the nodes without room may help, too. */
	bool knows_room = !who.request->need.blocks_guarded;

	if (plans.claims && plans.part != v->q->part)
		return false;
	if (!sch__nodes_without_victims(c, job, who.request, rights->victims, &room))
		return false;
	search.with_room = knows_room ? &room : NULL;
	search.takes_any = v->is_trial;
	search.needs_jobs_elsewhere = frees_limits;
	search.frees_limits = frees_limits || rights->victims == SCH_BORROWING_AND_LOWER_JOBS ||
			      (sch__reclaims(rights->victims) && sch__rare(job)->licenses);
	v->frees_limits = search.frees_limits;
	size_t trial = sch__begin_trial_for(c, job, false);
	bool found = rights->homes && knows_room && !c->has_idle_victims
			 ? find_victims_on_homes(v, search, &room, ret)
			 : search_victims(v, &search, ret);
	struct sch_scope later = *v->scope;

	if (found && !v->is_trial) {
		later.wait_usec = ret->gone_usec ? ret->gone_usec - c->now_usec : 0;
		sch__hide_reserved(c, NULL, c->now_usec + later.wait_usec + search.length_usec);
		v->is_refused = sch__place_on_picks(c, &later, &v->p, v->picks) != SCH_FITS;
	}
	sch__journal_rollback(&c->journal, trial);
	return found && !v->is_refused;
}

static enum sch_preemption preempt_victims(struct visit *v, const struct sch_victims *victims)
{
	if (!sch__victims_preempt(v->c, victims, v->p.job))
		return SCH_VICTIMS_LEFT;
	if (!victims->gone_usec) {
		start(v);
		return SCH_STARTED;
	}
	sch__claim(v->c, &v->p, victims->gone_usec);
	return SCH_CLAIMED;
}

/* A job preempts nobody while it can start in another partition in which it has the same rank. */
static bool starts_in_later_partition(struct visit *v)
{
	struct sch_cycle *c = v->c;
	const struct sch_job *job = v->p.job;

	if (job->shape->part_count == 1 || c->awaits_plans_ahead)
		return false;
	for (uint32_t i = 0; i < job->shape->part_count; i++) {
		const struct sch_part *part = sch__part(c->st, job->shape->part[i]->text);
		struct sch_queue *q = part && part != v->q->part ? sch__queue_of(c, part) : NULL;

		if (!q || q->tier != c->at.tier || sch__queue_key_in(c->st, job, part) != c->at.key)
			continue;
		if (sch__queue_gives_turns(c, q) && !sch__cycle_has_passed(c, q, job) &&
		    start_in_scope(c, q, v->scope, job))
			return true;
	}
	return false;
}

static bool may_preempt_lower_jobs(const struct visit *v)
{
	struct sch_cycle *c = v->c;
	const struct sch_request *request = v->p.request;

	if (v->p.resv || !sch__may_have_victims(c, v->p.job, v->q->part, v->scope->rights.victims))
		return false;
	return c->st->config.backfill || !(v->q->blocked || mu_bits_intersects(&request->nodes, &c->awaited));
}

static bool find_lower_victims(struct visit *v, struct sch_victims *ret)
{
	if (!find_victims(v, false, ret))
		return false;
	return !ret->gone_usec || v->c->has_idle_victims || sch__preempts_in(v->c->st, v->p.job, v->q->part);
}

/* By PreemptType. True if the job has started, as when its victims are suspended. Otherwise it may have new claims. */
static bool preempt(struct visit *v)
{
	struct sch_cycle *c = v->c;
	const struct sch_job *job = v->p.job;

	if (v->lacks_room || !may_preempt_lower_jobs(v))
		return false;
	enum sch_preemption last = SCH_CLAIMED;

	for (uint32_t claims = sch__cycle_plans(c, job).claims;
	     last == SCH_CLAIMED && claims < sch__plans_wanted(c, job); claims++) {
		struct sch_victims victims;

		if (!find_lower_victims(v, &victims))
			break;
		last = starts_in_later_partition(v) ? SCH_STARTED : preempt_victims(v, &victims);
	}
	return last == SCH_STARTED;
}

static bool needs_more_than_nodes(const struct visit *v, enum sch_outcome outcome)
{
	if (outcome == SCH_FITS || sch__rare(v->p.job)->resv_want)
		return false;
	return v->obstacle || outcome == SCH_OVER_LIMIT || v->p.reason == REASON_Licenses;
}

static bool may_get_idle_limits(const struct visit *v)
{
	return sch__idle_jobs_may_hold(v->c, v->p.job, v->q->part, v->obstacle);
}

/* Unlike the victims of PreemptType, an idle job also gives way for the limits, quotas and licenses that it holds. */
static void claim_limits_of_idle_jobs(const struct visit *waiting, enum sch_outcome outcome)
{
	struct sch_cycle *c = waiting->c;
	const struct sch_job *job = waiting->p.job;

	if (!c->has_idle_victims || !needs_more_than_nodes(waiting, outcome))
		return;
	if (sch__cycle_plans(c, job).claims || !has_job_id(c, job) || !may_get_idle_limits(waiting))
		return;
	struct sch_scope scope = *waiting->scope;
	struct visit v = {
	    .c = c, .q = waiting->q, .scope = &scope, .p.job = job, .obstacle = waiting->obstacle};
	struct sch_victims victims;

	scope.rights.victims = SCH_IDLE_JOBS;
	v.p.request = sch__scope_request(c, &scope, job, v.q->part);
	if (!v.p.request->reason && may_preempt_lower_jobs(&v) && find_victims(&v, true, &victims) &&
	    victims.count)
		preempt_victims(&v, &victims);
}

static bool find_victims_for_quota(struct visit *v, struct sch_victims *ret)
{
	struct sch_cycle *c = v->c;
	const struct sch_job *job = v->p.job;
	const struct sch_rights *rights = &v->scope->rights;
	size_t trial = sch__begin_trial_for(c, job, false);

	v->obstacle = sch__cycle_obstacle(c, job, v->q->part);
	bool is_barred = v->obstacle && !sch__may_reclaim_obstacle(c, rights, job, v->q->part, v->obstacle);

	sch__journal_rollback(&c->journal, trial);
	v->p.resv = NULL;
	v->p.request = sch__scope_request(c, v->scope, job, v->q->part);
	if (v->p.request->reason || !has_job_id(c, job) || is_barred)
		return false;
	bool frees_limits = v->obstacle && !sch__is_quota_reason(v->obstacle);

	if (find_victims(v, frees_limits, ret))
		return true;
	/* Some limits show only on its nodes, such as those of a type of GPU. */
	return !frees_limits && v->is_refused && v->p.reason != REASON_Priority &&
	       !sch__is_quota_reason(v->p.reason) && find_victims(v, true, ret);
}

/* ---- before the queue ---- */

/* As find_victims_for_quota, or else for the job's --time-min. */
static bool find_borrowers(struct visit *v, struct sch_victims *ret)
{
	if (find_victims_for_quota(v, ret))
		return true;
	struct visit shorter = {.c = v->c,
				.q = v->q,
				.scope = v->scope,
				.p.job = v->p.job,
				.is_trial = v->is_trial,
				.is_shortened = true};

	if (length_of(&shorter) == length_of(v) || !find_victims_for_quota(&shorter, ret))
		return false;
	v->p = shorter.p;
	return true;
}

bool sch__serve_if_fits(struct sch_cycle *c, struct sch_queue *q, const struct sch_rights *rights,
			const struct sch_job *job)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};
	struct sch_scope scope = {*rights, .nodes = sch__nodes_open_to(c, job, &nodes)};

	c->steps += STEPS_PER_VISIT;
	return start_in_scope(c, q, &scope, job);
}

bool sch__reclaim(struct sch_cycle *c, struct sch_queue *q, const struct sch_rights *rights,
		  const struct sch_job *job)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};
	struct sch_scope scope = {*rights, .nodes = sch__nodes_open_to(c, job, &nodes)};
	struct visit v = {.c = c, .q = q, .scope = &scope, .p.job = job};
	struct sch_victims victims;

	if (!may_be_tried(c, q, job))
		return false;
	if (job->het_count)
		return sch__het_reclaim(c, q, &scope, job);
	return find_borrowers(&v, &victims) && preempt_victims(&v, &victims) != SCH_NO_PREEMPTION;
}

/* See sched/state/held_nodes.h. */
static void reclaim_held_nodes(const struct visit *waiting)
{
	struct sch_cycle *c = waiting->c;
	const struct sch_job *job = waiting->p.job;
	struct sch_plan_summary plans = sch__cycle_plans(c, job);

	if (plans.part != waiting->q->part || plans.claims || waiting->p.resv ||
	    c->searches_for_held_nodes == SEARCHES_FOR_HELD_NODES_MAX)
		return;
	if (!sch__plan_lends(c->st, job, plans.part, plans.start_usec) ||
	    !sch__plan_binds(c->st, job, plans.start_usec))
		return;
	struct sch_scope scope = *waiting->scope;
	struct visit v = {.c = c, .q = waiting->q, .scope = &scope, .p.job = job};
	struct sch_victims victims;

	scope.rights.victims = SCH_BORROWING_JOBS;
	scope.rights.standing.holder = sch__ledger_leaf(c->ledger, job);
	scope.rights.takes_held_nodes = true;
	c->searches_for_held_nodes++;
	if (find_victims_for_quota(&v, &victims))
		preempt_victims(&v, &victims);
}

static uint32_t reason_beside_nodes(const struct visit *v)
{
	if (v->obstacle)
		return v->obstacle;
	return v->p.request->reason ? v->p.request->reason : v->p.reason;
}

struct sch_preview sch__preview_start(struct sch_cycle *c, struct sch_queue *q,
				      const struct sch_rights *rights, const struct sch_job *job)
{
	struct sch_scope scope = {*rights, .nodes = &c->available};
	struct visit v = {.c = c, .q = q, .scope = &scope, .p.job = job};
	struct sch_victims victims = {0};
	enum sch_outcome outcome = place(&v);
	struct sch_preview waits = {.reason = reason_beside_nodes(&v)};
	bool starts = outcome == SCH_FITS;

	if (!starts && rights->goes_first)
		starts = find_borrowers(&v, &victims);
	else if (outcome == SCH_NO_ROOM && !v.obstacle)
		starts = may_preempt_lower_jobs(&v) && find_lower_victims(&v, &victims);
	if (!starts)
		return waits;
	return (struct sch_preview){victims.gone_usec ? victims.gone_usec : c->now_usec, outcome != SCH_FITS,
				    v.p.pick, .count = v.p.count};
}

/* ---- a job that does not start ---- */

/* A claim can be for the job's --time-min. */
static const char *reserved_text(const struct visit *v)
{
	bool has_claim = v->c->has_claims && sch__cycle_plans(v->c, v->p.job).claims;
	int64_t length_usec = has_claim ? sch__claim_length(v->c->st, v->p.job, v->q->part) : length_of(v);

	return sch__reserved_text(v->c, v->p.request, v->p.resv, length_usec);
}

static bool waits_behind(const struct visit *v, enum sch_outcome outcome)
{
	bool has_own_gpus = sch__resv_confines_gpus(v->c->st, v->p.resv);

	return outcome == SCH_DEFERS || (!has_own_gpus && sch__waits_behind(v->c, v->p.request));
}

/* Why the job waits after an OUTCOME other than SCH_FITS, if it preempts nobody. */
static struct sch_reason reason_after(const struct visit *v, enum sch_outcome outcome)
{
	if (v->obstacle)
		return (struct sch_reason){.code = outcome == SCH_OVER_LIMIT ? v->p.reason : v->obstacle};
	if (!has_job_id(v->c, v->p.job))
		return (struct sch_reason){REASON_JobArrayTaskLimit, "all job ids are used"};
	if (v->p.request->reason)
		return (struct sch_reason){v->p.request->reason, v->p.request->detail};
	if (outcome != SCH_NO_ROOM && outcome != SCH_DEFERS)
		return (struct sch_reason){.code = v->p.reason};
	const char *reserved = outcome == SCH_NO_ROOM ? reserved_text(v) : NULL;

	if (reserved && v->p.resv)
		return (struct sch_reason){.code = REASON_Reservation};
	if (reserved)
		return (struct sch_reason){REASON_ReqNodeNotAvail, reserved};
	return (struct sch_reason){.code = waits_behind(v, outcome) ? REASON_Priority : REASON_Resources};
}

/* Whether a job that has no obstacle is planned while it waits for REASON. Otherwise it neither gets nor keeps nodes. */
static bool is_planned_with(const struct visit *v, uint32_t reason)
{
	if (v->p.request->reason)
		return false;
	return sch__is_about_nodes(reason) || reason == REASON_Licenses || reason == REASON_ReqNodeNotAvail;
}

static void plan(struct visit *v, int64_t from_usec, enum sch_occasion occasion)
{
	sch__plan_job(v->c, v->q, v->p.job, v->p.request, v->p.resv, from_usec, occasion);
}

/* For a job that has no room now. Whether a search for victims succeeds also depends on the jobs of other nodes. */
static void plan_for_room(struct visit *v)
{
	bool is_earliest = sch__plan_job(v->c, v->q, v->p.job, v->p.request, v->p.resv, 0,
					 v->rests ? SCH_HAS_RESTED : SCH_WAITS_FOR_NODES);

	v->c->head_rests = is_earliest && !v->has_searched;
}

/* For a job that has nodes, but has to leave a limit or quota to a job ahead. */
static void plan_deferred(struct visit *v)
{
	if (v->p.allowed_usec < INT64_MAX)
		plan(v, v->p.allowed_usec, SCH_WAITS_FOR_NODES);
	else
		sch__keep_future_plans(v->c, v->q, v->p.job, v->p.request, v->p.resv);
}

static void wait_for_nodes(struct visit *v, enum sch_outcome outcome)
{
	struct sch_cycle *c = v->c;
	const struct sch_job *job = v->p.job;
	bool behind = waits_behind(v, outcome);

	sch__cycle_reason(c, v->q, job, behind ? REASON_Priority : REASON_Resources, NULL);
	if (outcome == SCH_DEFERS || (v->is_refused && v->p.allowed_usec == INT64_MAX))
		plan_deferred(v);
	else if (v->is_refused && c->st->config.backfill)
		plan(v, 0, SCH_MAY_NOT_PREEMPT);
	else if (!behind || c->st->config.backfill || sch__cycle_plans(c, job).claims)
		plan_for_room(v);
	else
		sch__drop_plans(c, v->q, job);
	sch__wait_for_nodes(c, job, v->p.request, v->p.resv);
}

static bool keeps_plans_at_obstacle(const struct visit *v)
{
	struct sch_cycle *c = v->c;
	struct sch_plan_summary plans = sch__cycle_plans(c, v->p.job);

	if (sch__awaits_reclaimed_limit(c, v->p.job))
		return true;
	/* A job whose QOS overrides the limit has taken it. The claim would keep its nodes idle. */
	if (plans.claims && sch__is_due(c, plans.start_usec))
		return false;
	return !sch__rare(v->p.job)->resv_want && sch__is_planned_at_limit(c, v->q, v->p.job, v->obstacle);
}

static void wait_at_obstacle(struct visit *v)
{
	struct sch_cycle *c = v->c;
	const struct sch_job *job = v->p.job;
	bool is_planned = keeps_plans_at_obstacle(v);

	v->p.request = is_planned ? sch__cycle_request(c, job, v->q->part) : NULL;
	v->p.resv = NULL;
	if (is_planned && !v->p.request->reason)
		plan(v, 0, SCH_WAITS_FOR_LIMIT);
	else
		sch__drop_plans(c, v->q, job);
	sch__wait_for_limit(c, v->q, job, v->obstacle);
}

/* Whether the job may not borrow the free nodes that it has found, but could have others. Its plan must not depend on
 * whether it finds such nodes, because that depends on the plans behind it. */
static bool waits_for_homes(const struct visit *v, enum sch_outcome outcome)
{
	return outcome == SCH_OVER_LIMIT && v->p.reason == REASON_AccountQuota &&
	       sch__can_be_planned(v->c, v->p.job, v->p.request, v->p.resv);
}

/* True if the job starts after all. */
static bool wait_or_preempt(struct visit *v, enum sch_outcome outcome)
{
	struct sch_reason reason = reason_after(v, outcome);

	if (v->obstacle || !sch__is_about_nodes(reason.code)) {
		sch__cycle_reason(v->c, v->q, v->p.job, reason.code, reason.detail);
		if (v->obstacle)
			wait_at_obstacle(v);
		else if (is_planned_with(v, reason.code))
			plan(v, 0, SCH_WAITS_FOR_NODES);
		else if (waits_for_homes(v, outcome))
			sch__keep_future_plans(v->c, v->q, v->p.job, v->p.request, v->p.resv);
		else
			sch__drop_plans(v->c, v->q, v->p.job);
	} else if (outcome == SCH_DEFERS) {
		wait_for_nodes(v, outcome);
	} else if (preempt(v)) {
		return true;
	} else if (!v->c->has_victims_left) {
		reclaim_held_nodes(v);
		wait_for_nodes(v, SCH_NO_ROOM);
	}
	return false;
}

/* ---- trials for classes of jobs ---- */

bool sch__is_hindered(struct sch_cycle *c, const struct sch_queue *q, const struct sch_job *job)
{
	if (sch__cycle_obstacle(c, job, q->part))
		return true;
	const struct sch_request *request = sch__cycle_request(c, job, q->part);

	return request->reason ||
	       sch__reserved_text(c, request, NULL, sch__length(sch__job_limit_in(job, q->part)));
}

static enum sch_prospect prospect_after(const struct visit *v, enum sch_outcome outcome)
{
	if (outcome == SCH_FITS)
		return SCH_MAY_START;
	if (outcome == SCH_OVER_LIMIT || outcome == SCH_DEFERS || v->is_refused ||
	    limits_nodes(v->obstacle) || sch__is_minimum_reason(v->obstacle))
		return SCH_BARRED_ON_ITS_NODES;
	return outcome == SCH_NO_ROOM ? SCH_LACKS_ROOM : SCH_BARRED;
}

static struct sch_outlook foresee_turn(struct visit *v, bool is_least)
{
	struct sch_cycle *c = v->c;
	enum sch_outcome outcome = place(v);
	struct sch_outlook outlook = {.prospect = SCH_MAY_START};
	struct sch_victims victims;

	if (outcome == SCH_FITS ||
	    (c->has_idle_victims && needs_more_than_nodes(v, outcome) && may_get_idle_limits(v)))
		return outlook;
	outlook.reason = reason_after(v, outcome);
	if (v->obstacle && sch__is_planned_at_limit(c, v->q, v->p.job, v->obstacle))
		return outlook;
	bool may_preempt = is_least && outcome == SCH_NO_ROOM && sch__is_about_nodes(outlook.reason.code);

	if (may_preempt && may_preempt_lower_jobs(v) && find_lower_victims(v, &victims))
		return outlook;
	outlook.prospect = prospect_after(v, outcome);
	outlook.wants_plan = !v->obstacle && is_planned_with(v, outlook.reason.code);
	if (outlook.wants_plan && outlook.prospect == SCH_BARRED_ON_ITS_NODES)
		outlook.gets_plan = true; /* It searches in other ways. */
	else if (outlook.wants_plan && is_least)
		outlook.gets_plan = sch__would_get_plan(c, v->q, v->p.job, v->p.request, v->p.resv);
	return outlook;
}

/* Whether JOB has come into the queue with its reason, or waits for nodes. */
static bool has_no_own_obstacle(const struct sch_job *job)
{
	switch (job->reason) {
	case REASON_None:
	case REASON_Priority:
	case REASON_Resources:
	case REASON_ReservationDeleted:
	case REASON_PartitionDown:
	case REASON_PartitionInactive:
	case REASON_BeginTime:
	case REASON_JobHeldUser:
	case REASON_JobHeldAdmin:
	case REASON_launch_failed_requeued_held:
		return true;
	default:
		return false;
	}
}

/* Behind a job that has stopped its partition, a job waits for Priority, unless it has an obstacle from an earlier turn. */
static struct sch_reason reason_without_turn(struct visit *v)
{
	const struct sch_job *job = v->p.job;

	if (!sch__queue_is_open(v->q))
		return (struct sch_reason){.code = v->q->part->state == SCH_PART_DOWN
						       ? REASON_PartitionDown
						       : REASON_PartitionInactive};
	if (has_no_own_obstacle(job))
		return (struct sch_reason){.code = REASON_Priority};
	if (job->het_count)
		return (struct sch_reason){job->reason, sch__text(job->reason_detail)};
	enum sch_outcome outcome = place(v);
	struct sch_reason reason = {.code = REASON_Priority};

	if (outcome != SCH_FITS)
		reason = reason_after(v, outcome);
	return sch__is_about_nodes(reason.code) ? (struct sch_reason){.code = REASON_Priority} : reason;
}

struct sch_outlook sch__foresee_visit(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job,
				      bool is_least)
{
	struct sch_scope scope = {sch__job_rights(c->st, c->ledger, job, q->part), .nodes = &c->available};
	struct visit v = {.c = c, .q = q, .scope = &scope, .p.job = job, .is_trial = true};
	struct sch_observer *observer = c->observer;
	struct sch_outlook outlook = {.prospect = SCH_BARRED};

	c->steps += STEPS_PER_VISIT;
	c->observer = NULL; /* It is told of real jobs only. */
	if (sch__queue_gives_turns(c, q))
		outlook = foresee_turn(&v, is_least);
	else
		outlook.reason = reason_without_turn(&v);
	c->observer = observer;
	return outlook;
}

enum sch_prospect sch__foresee_service(struct sch_cycle *c, struct sch_queue *q,
				       const struct sch_rights *rights, const struct sch_job *job)
{
	struct sch_scope scope = {*rights, .nodes = &c->available};
	struct visit v = {.c = c, .q = q, .scope = &scope, .p.job = job, .is_trial = true};
	struct sch_observer *observer = c->observer;
	struct sch_victims victims;

	c->steps += STEPS_PER_VISIT;
	c->observer = NULL;
	scope.rights.spare_homes = SCH_ANY_HOMES;
	enum sch_outcome outcome = place(&v);
	bool may_start = outcome == SCH_FITS || find_borrowers(&v, &victims);

	c->observer = observer;
	if (may_start)
		return SCH_MAY_START;
	return !v.obstacle && v.p.reason == REASON_Licenses ? SCH_LACKS_ROOM : prospect_after(&v, outcome);
}

/* ---- in the order of the queue ---- */

/* Whether the job waits for its victims, although OUTCOME has found it other nodes. */
static bool keeps_to_claims(const struct visit *v, enum sch_outcome outcome)
{
	return outcome == SCH_OVER_LIMIT && sch__cycle_plans(v->c, v->p.job).claims &&
	       sch__leaving(v->c)->count;
}

/* True if the job, or a task of it, starts. */
static bool visit_task(struct sch_cycle *c, struct sch_queue *q, const struct sch_scope *scope,
		       const struct sch_job *job)
{
	struct visit visit = {.c = c, .q = q, .scope = scope, .p.job = job, .is_at_turn = true}, *v = &visit;

	c->steps += STEPS_PER_VISIT;
	if (job->het_count)
		return sch__het_visit(c, q, scope, job);
	if (sch__move_to_best_qos(c, q, job)) {
		sch__pass_plans(c, q, job);
		return false;
	}
	enum sch_outcome outcome = place(v);

	claim_limits_of_idle_jobs(v, outcome);
	if (c->has_victims_left)
		return false;
	if (outcome == SCH_OVER_LIMIT && !sch__is_quota_reason(v->p.reason) &&
	    sch__awaits_reclaimed_limit(c, job)) {
		sch__cycle_reason(c, q, job, v->p.reason, NULL);
		plan(v, 0, SCH_WAITS_FOR_LIMIT);
		return false;
	}
	if (keeps_to_claims(v, outcome)) {
		wait_for_nodes(v, SCH_NO_ROOM);
		return false;
	}
	if (outcome != SCH_FITS)
		return wait_or_preempt(v, outcome);
	if (c->awaits_plans_ahead) {
		sch__cycle_reason(c, q, job, REASON_Priority, NULL);
		sch__pass_plans(c, q, job);
		return false;
	}
	start(v);
	return true;
}

/* Without backfill only the first job has a plan, and this one was overtaken. */
static void pass_without_turn(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job)
{
	if (sch__first_part(c->st, job) != q->part)
		return;
	struct sch_reason reason = sch__foresee_visit(c, q, job, false).reason;

	sch__cycle_reason(c, q, job, reason.code, reason.detail);
	if (reason.code != job->reason && !sch__cycle_plans(c, job).claims)
		sch__drop_plans(c, q, job);
}

bool sch__visit(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};

	if (sch__all_started(c, job))
		return true;
	if (!sch__queue_gives_turns(c, q)) {
		pass_without_turn(c, q, job);
		return true;
	}
	if (sch__cycle_withholds(c, job)) {
		c->steps++;
		sch__pass_plans(c, q, job);
		return true;
	}
	struct sch_scope scope = {sch__job_rights(c->st, c->ledger, job, q->part),
				  .nodes = sch__nodes_open_to(c, job, &nodes)};

	while (visit_task(c, q, &scope, job) && !sch__all_started(c, job))
		if (sch__cycle_exhausted(c))
			return false;
	return !c->has_victims_left;
}

/* ---- promises ---- */

static bool start_expedited(struct sch_cycle *c, const struct sch_job *job, bool same_nodes)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};
	struct sch_scope scope = {SCH_RIGHTS_OF_PROMISE, sch__nodes_open_to(c, job, &nodes),
				  .same_nodes = same_nodes};

	for (struct sch_queue *q = c->queue; q < c->queue + c->queue_count; q++)
		if (mu_map_get_u64(&q->part->queue, sch__queue_key_in(c->st, job, q->part)) == job &&
		    start_in_scope(c, q, &scope, job))
			return true;
	return false;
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

/* A new search could divide the job among the claimed nodes in another way, in which it would not fit on its homes. It would then
 * borrow, and its victims would reclaim from it. */
static bool starts_as_claimed(struct sch_cycle *c, struct sch_queue *q, struct sch_scope scope,
			      const struct sch_job *job)
{
	if (!c->ledger || job->het_count || !sch__cycle_request(c, job, q->part)->least.flexible)
		return false;
	scope.planned_nodes = true;
	return start_in_scope(c, q, &scope, job);
}

/* A claim was checked against the plans of other jobs on its own nodes only. Elsewhere the job has its place in the queue.
 * That also holds for each task of an array. */
static void start_on_claims(struct sch_cycle *c, const struct sch_job *job)
{
	struct sch_plan_summary plans = sch__cycle_plans(c, job);
	uint32_t waiting = 0; /* The claims that were tried in vain stay at the head of the list. */

	for (uint32_t left = plans.claims; plans.part && left > 0 && !sch__cycle_is_full(c); left--) {
		MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};
		struct sch_scope scope = {SCH_RIGHTS_OF_PROMISE, .nodes = &nodes};
		struct sch_queue *q = sch__queue_of(c, plans.part);

		add_claimed_nodes(c, job, waiting, &nodes);
		mu_bits_and(&nodes, &c->available);
		if (!waiting && starts_as_claimed(c, q, scope, job))
			continue;
		if (!start_in_scope(c, q, &scope, job))
			waiting++;
	}
}

void sch__start_claims(struct sch_cycle *c)
{
	struct mu_map_walk walk;
	uint64_t id = 0;

	mu_map_walk_from_u64(&walk, &c->st->plans, 0);
	for (const struct sch_job *job; c->has_claims && (job = mu_map_walk_next_u64(&walk, &id));)
		if (job->plan_claim && job->queued)
			start_on_claims(c, job);
}
