/* sched/backfill/decide.c: one slice of a scheduling cycle: from the state to a Decided event. Nothing else changes.
 *
 * schedule() has the phases. When a slice has used up its steps or bytes, its place goes into the event, and the next slice
 * goes on from the state alone. deploy/docs/internals/architecture.md has the invariants.
 *
 * To find a start time, the cycle merges the free intervals of the nodes in order of time, and selects nodes only where enough
 * intervals overlap. It skips each node whose summary shows no gap before the job's present plan. A cycle therefore costs one
 * comparison for each pair of a planned job and a node, and a constant for each other pending job. If only submissions have
 * arrived since the last cycle, the next one visits only the new jobs, until one of them takes something from another job.
 *
 * Before a job that counts under a limit starts, the slice walks the jobs ahead of it to find the protected ones. It does so once,
 * and examines one job of each association, QOS and request. While a job waits for a full limit or quota, the cycle passes the
 * jobs of its kind behind it with one comparison each. */
#include "sched/apply/evolve_resv.h"
#include "sched/backfill/charges.h"
#include "sched/backfill/expiry.h"
#include "sched/backfill/idle_gpus.h"
#include "sched/backfill/idle_trial.h"
#include "sched/backfill/leaving.h"
#include "sched/backfill/observer.h"
#include "sched/backfill/plan_bounds.h"
#include "sched/backfill/planning.h"
#include "sched/backfill/promotion.h"
#include "sched/backfill/quota_first.h"
#include "sched/backfill/resume.h"
#include "sched/backfill/services.h"
#include "sched/backfill/setup.h"
#include "sched/backfill/shortcut_failures.h"
#include "sched/backfill/shortcut_settled.h"
#include "sched/backfill/shortcut_totals.h"
#include "sched/backfill/unvisited.h"
#include "sched/backfill/visit.h"
#include "sched/backfill/waiting.h"
#include "sched/state/demand.h"
#include "sched/state/precedence.h"
#include "sched/state/work.h"

/* The cursor of a cycle that is past the last job: only the jobs that it does not visit are left. */
#define CURSOR_AT_END UINT32_MAX

/* ---- the walk ---- */

/* Without backfill, a job that waits for nodes stops its queue. */
static bool has_ended(struct sch_cycle *c, struct sch_queue *q)
{
	if (!c->st->config.backfill)
		return q->blocked;
	return !c->settled && sch__totals_rule_out_rest(c, q);
}

static void advance(struct sch_cycle *c, struct sch_queue *q)
{
	if (!q->head) /* The visit has ended this queue. */
		return;
	if (c->settled && sch__queue_is_deep(c, q))
		sch__skip_unchanged(c, q);
	else if (has_ended(c, q))
		q->head = NULL;
	else
		sch__queue_advance(q);
}

/* Each queue begins at its first job, or where the last slice stopped. */
static void open_queues(struct sch_cycle *c)
{
	const Mu__ClusterRow *cluster = c->st->cluster;

	if (cluster->cursor) {
		c->at = (struct sch_rank){.key = sch__cursor_key(c->st), .tier = cluster->cursor_tier};
		c->at_queue = cluster->cursor_part < c->queue_count ? cluster->cursor_part : c->queue_count;
		sch__recall_slices(c);
	}
	for (uint32_t i = 0; i < c->queue_count; i++) {
		struct sch_queue *q = &c->queue[i];

		if (!sch__queue_is_open(q) || q->tier > c->at.tier || has_ended(c, q))
			continue;
		sch__queue_seek(q, q->tier < c->at.tier ? 0 : c->at.key);
		if (q->head && q->tier == c->at.tier && q->head_key == c->at.key &&
		    sch__cycle_has_passed(c, q, q->head))
			sch__queue_advance(q);
	}
}

static bool goes_before(const struct sch_cycle *c, const struct sch_queue *a, const struct sch_queue *b)
{
	if (a->tier != b->tier)
		return a->tier > b->tier;
	return a->head_key == b->head_key ? sch__tries_first(c, a->head, a, b) : a->head_key < b->head_key;
}

static struct sch_queue *next_queue(const struct sch_cycle *c)
{
	struct sch_queue *best = NULL;

	for (struct sch_queue *q = c->queue; q < c->queue + c->queue_count; q++)
		if (q->head && (!best || goes_before(c, q, best)))
			best = q;
	return best;
}

/* The next slice goes on at the next job, or past the last one. */
static void hand_over(const struct sch_cycle *c, Mu__Decided *d)
{
	const struct sch_queue *next = next_queue(c);

	SCH_SET(d, cursor_out, next ? next->head->id : CURSOR_AT_END);
	if (next) {
		SCH_SET(d, cursor_part, (uint32_t)(next - c->queue));
		SCH_SET(d, cursor_tier, next->tier);
		SCH_SET(d, cursor_rank, sch__preempt_rank(c->st, next->head));
		SCH_SET(d, cursor_priority, sch__priority_in(c->st, next->head, next->part));
	}
	d->blocked = mu_arena_alloc(c->arena, sizeof(d->blocked[0]) * 2 * c->queue_count);
	d->seen = mu_arena_alloc(c->arena, (c->queue_count + SCH_QUOTA_CURSOR_WORDS) * sizeof(d->seen[0]));
	for (uint32_t i = 0; i < c->queue_count; i++) {
		d->seen[d->n_seen++] = c->queue[i].seen_key;
		if (!c->queue[i].blocked)
			continue;
		d->blocked[d->n_blocked++] = i;
		d->blocked[d->n_blocked++] = c->queue[i].blocker ? c->queue[i].blocker->id : 0;
	}
	if (c->ledger)
		sch__write_quota_cursor(c, d);
	d->taken = mu_arena_alloc(c->arena, mu_bits_count(&c->named) * sizeof(void *));
	for (uint32_t r = mu_bits_next(&c->named, 0); r != UINT32_MAX; r = mu_bits_next(&c->named, r + 1))
		d->taken[d->n_taken++] = c->st->by_rank[r]->row->name;
}

/* False if the slice has ended within the job. */
static bool pass_head(struct sch_cycle *c, struct sch_queue *q, struct sch_new_jobs *new_jobs)
{
	const struct sch_job *job = q->head;

	if (sch__is_unchanged(c, new_jobs, q, job) || sch__totals_rule_out(c, q, job)) {
		if (q->plans > q->plans_ahead || !sch__queue_is_deep(c, q))
			sch__recall_job(c, q, job);
	} else if (!sch__sleeps(c, q, job)) {
		return sch__visit(c, q, job);
	}
	c->steps++;
	return true;
}

/* Goes through the queues of all partitions together, by tier and then as precedence.c says. Suspended jobs resume, or keep
 * their CPUs, at their places in that order. False if the slice has ended first. */
static bool walk_queues(struct sch_cycle *c, struct sch_new_jobs *new_jobs)
{
	static const struct sch_rank behind_all = {.key = UINT64_MAX};

	sch__list_suspended(c);
	c->setup = c->steps; /* The next slice does all that again. */
	for (struct sch_queue *q; (q = next_queue(c));) {
		if (c->settled && !new_jobs->left && !new_jobs->retries) {
			q->head = NULL;
			continue;
		}
		if (sch__cycle_exhausted(c))
			return false;
		c->at = (struct sch_rank){.key = q->head_key, .tier = q->tier};
		c->at_queue = (uint32_t)(q - c->queue);
		sch__resume_ahead_of(c, &c->at);
		q->seen_key = q->head_key;
		if (!pass_head(c, q, new_jobs))
			return false;
		q->passed++;
		advance(c, q);
	}
	sch__resume_ahead_of(c, &behind_all);
	return true;
}

/* False if the cycle needs another slice. */
static bool schedule(struct sch_cycle *c)
{
	/* 1. Give up silent nodes, stop the jobs whose time has run out, and mark those whose GPUs are idle.
	 * Add and withdraw the replicas of services. */
	sch__decide_expiries(c);
	sch__decide_idle_marks(c);
	sch__decide_services(c);
	/* A reservation that is about to move takes its nodes first, and then asks for another cycle. */
	if (sch__work_pauses_starts(c->st) || sch__resv_replace_due(c->st))
		return true;

	/* 2. Take stock: what is new, which jobs have plans, and what is promised. */
	struct sch_new_jobs new_jobs = sch__find_new_jobs(c);

	sch__plan_bounds_open(c);
	sch__charge_resuming_jobs(c);
	sch__drop_closed_plans(c);

	/* 3. Keep the promises: start the jobs that resume after a fault, and those that have preempted others. The
	 * claims that are left count against all other jobs. */
	sch__start_expedited_jobs(c);
	sch__start_claims(c);
	sch__charge_all_claims(c);
	sch__drop_claims_without_homes(c);
	sch__find_jobs_left_to_finish(c);

	/* 4. Give spare homes to the oldest borrowers. Then start the jobs that fit on their homes, or reclaim for them.
	 * Those that are about to become eligible keep their places. */
	sch__promote_borrowers(c);
	open_queues(c);
	if (c->ledger && !sch__serve_within_quotas(c, !c->settled || new_jobs.may_change_quotas) &&
	    !sch__is_idle_trial(c))
		return false;
	c->has_served_quotas = true;

	/* 5. Visit all jobs in the order of the queue: start each, preempt for it, or plan it. */
	if (!walk_queues(c, &new_jobs))
		return false;

	/* 6. Give a pending reason to the jobs that the walk has not reached. */
	return sch__explain_unvisited(c);
}

/* ---- the event ---- */

static Mu__Decided *new_decision(const struct sch_state *st, uint32_t budget, struct mu_arena *arena)
{
	const Mu__ClusterRow *cluster = st->cluster;
	Mu__Decided *d = mu_arena_reserve(arena, sizeof(*d));

	mu__decided__init(d);
	SCH_SET(d, basis, cluster->entries);
	SCH_SET(d, now_usec, cluster->now_usec);
	SCH_SET(d, pass, cluster->cursor ? cluster->pass : cluster->pass + 1);
	SCH_SET(d, cursor_in, cluster->cursor);
	SCH_SET(d, planner, SCH_PLANNER_VERSION);
	SCH_SET(d, budget, budget);
	return d;
}

static void write_lists(struct sch_cycle *c, Mu__Decided *d)
{
	SCH_SET(d, steps, c->steps > UINT32_MAX ? UINT32_MAX : (uint32_t)c->steps);
	d->start = (Mu__Start **)c->decision.starts.v;
	d->n_start = c->decision.starts.count;
	d->reason = (Mu__ReasonSet **)c->decision.reasons.v;
	d->n_reason = c->decision.reasons.count;
	d->stop = (Mu__Stop **)c->decision.stops.v;
	d->n_stop = c->decision.stops.count;
	d->preempt = (Mu__Preempt **)c->decision.preemptions.v;
	d->n_preempt = c->decision.preemptions.count;
	d->lost = (Mu__NodeLost **)c->decision.lost.v;
	d->n_lost = c->decision.lost.count;
	d->idle_gpus = (Mu__IdleGpuDecision **)c->decision.idle_gpus.v;
	d->n_idle_gpus = c->decision.idle_gpus.count;
	d->service = (Mu__ServiceAction **)c->decision.services.v;
	d->n_service = c->decision.services.count;
	d->resume = mu_arena_reserve(c->arena, c->decision.resumed.count * sizeof(d->resume[0]));
	for (; d->n_resume < c->decision.resumed.count; d->n_resume++)
		d->resume[d->n_resume] = ((const struct sch_job *)c->decision.resumed.v[d->n_resume])->id;
	d->homes = (Mu__HomesSet **)c->decision.homes.v;
	d->n_homes = c->decision.homes.count;
	sch__write_plans(c, d);
}

/* See idle_trial.h. The trial has one slice, and so sees the head of a very long queue only.
 * False if it has taken more than MAX_STEPS. */
static bool try_idle_victims(const struct sch_state *st, uint64_t max_steps, struct mu_arena *arena,
			     Mu__Decided *d)
{
	struct sch_cycle trial;

	if (!sch__needs_idle_trial(st))
		return true;
	sch__cycle_open(&trial, st, d->budget, arena);
	trial.max_steps = max_steps;
	trial.has_idle_victims = true;
	(void)schedule(&trial);
	sch__report_idle_victims(&trial, d);
	sch__cycle_close(&trial);
	return !sch__cycle_is_abandoned(&trial);
}

static bool says_something(const Mu__Decided *d)
{
	return d->n_start || d->n_reason || d->n_plan || d->n_stop || d->n_lost || d->n_preempt ||
	       d->n_resume || d->n_idle_gpus || d->n_homes || d->n_service || d->cursor_in || d->cursor_out;
}

void sch_set_shortcuts(const struct sch_state *st, enum sch_shortcuts shortcuts)
{
	st->scratch->shortcuts = shortcuts;
}

/* NULL if it takes more than MAX_STEPS. */
static Mu__Decided *decide(const struct sch_state *st, uint32_t budget_steps, uint64_t max_steps,
			   struct sch_observer *observer, struct mu_arena *arena)
{
	Mu__Decided *decision = new_decision(st, budget_steps, arena);
	struct sch_cycle c;

	sch__demand_cache_open(st, arena);
	sch__cycle_open(&c, st, budget_steps, arena);
	c.observer = observer;
	c.max_steps = max_steps;
	if (!schedule(&c))
		hand_over(&c, decision);
	sch__decide_homes(&c);
	write_lists(&c, decision);
	if (observer && observer->finished)
		observer->finished(&c);
	sch__cycle_close(&c);
	bool is_complete =
	    !sch__cycle_is_abandoned(&c) && try_idle_victims(st, max_steps - c.steps, arena, decision);

	sch__demand_cache_close(st);
	return is_complete ? decision : NULL;
}

Mu__Decided *sch__decide_observed(const struct sch_state *st, uint32_t budget_steps,
				  struct sch_observer *observer, struct mu_arena *arena)
{
	return decide(st, budget_steps, UINT64_MAX, observer, arena);
}

void sch_note_no_decision(const struct sch_state *st, uint64_t basis)
{
	st->scratch->quiet_pos = basis;
}

bool sch_try_decide(const struct sch_state *st, uint32_t budget_steps, uint64_t max_steps,
		    struct mu_arena *arena, Mu__Event **ret_event)
{
	*ret_event = NULL;
	if (!sch_founded(st))
		return true;
	Mu__Decided *decision = decide(st, budget_steps, max_steps, NULL, arena);

	if (!decision) {
		sch__timeline_update(st); /* The caller's copy of the state should not have to. */
		return false;
	}
	if (!says_something(decision)) {
		sch_note_no_decision(st, decision->basis);
		return true;
	}
	*ret_event = mu_arena_reserve(arena, sizeof(**ret_event));
	mu__event__init(*ret_event);
	(*ret_event)->kind_case = MU__EVENT__KIND_DECIDED;
	(*ret_event)->decided = decision;
	return true;
}

int sch_decide(const struct sch_state *st, uint32_t budget_steps, struct mu_arena *arena,
	       Mu__Event **ret_event)
{
	(void)sch_try_decide(st, budget_steps, UINT64_MAX, arena, ret_event);
	return 0;
}
