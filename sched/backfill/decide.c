/* sched/backfill/decide.c: one slice of a scheduling cycle: from the state to a Decided event. Nothing else changes.
 *
 * schedule() has the phases. When a slice has used up its steps or bytes, its place goes into the event, and the next slice
 * goes on from the state alone. deploy/docs/internals/architecture.md has the invariants.
 *
 * To find a start time, the cycle merges the free intervals of the nodes in order of time, and selects nodes only where enough
 * intervals overlap. It skips each node whose summary shows no gap before the job's present plan. A cycle therefore costs one
 * comparison for each pair of a planned job and a group of nodes. The other pending jobs cost one trial for each class (sleep.h),
 * and the running ones nothing but a pass over a compact list of what they hold (victim_nodes.h).
 *
 * Before a job that counts under a limit starts, the slice walks the jobs ahead of it to find the protected ones. It does so once,
 * and examines one job of each association, QOS and request. */
#include "sched/apply/evolve_resv.h"
#include "sched/backfill/changes.h"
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
#include "sched/backfill/sleep.h"
#include "sched/backfill/visit.h"
#include "sched/backfill/waiting.h"
#include "sched/state/demand.h"
#include "sched/state/precedence.h"
#include "sched/state/work.h"

/* The cursor of a cycle that has no job left in its queues, but is not over. */
#define CURSOR_AT_END UINT32_MAX

/* ---- the walk ---- */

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

		if (q->tier > c->at.tier)
			continue;
		sch__queue_seek(c, q, q->tier < c->at.tier ? 0 : c->at.key);
		if (q->walk.head && q->tier == c->at.tier && q->walk.head_key == c->at.key &&
		    sch__cycle_has_passed(c, q, q->walk.head))
			sch__walk_advance(&q->walk);
	}
}

static bool goes_before(const struct sch_cycle *c, const struct sch_queue *a, const struct sch_queue *b)
{
	if (a->tier != b->tier)
		return a->tier > b->tier;
	if (a->walk.head_key != b->walk.head_key)
		return a->walk.head_key < b->walk.head_key;
	return sch__tries_first(c, a->walk.head, a, b);
}

static struct sch_queue *next_queue(const struct sch_cycle *c)
{
	struct sch_queue *best = NULL;

	for (struct sch_queue *q = c->queue; q < c->queue + c->queue_count; q++)
		if (q->walk.head && (!best || goes_before(c, q, best)))
			best = q;
	return best;
}

/* The next slice goes on at the next job, or past the last one. */
static void hand_over(const struct sch_cycle *c, Mu__Decided *d)
{
	const struct sch_queue *next = next_queue(c);

	SCH_SET(d, cursor_out, next ? next->walk.head->id : CURSOR_AT_END);
	if (next) {
		SCH_SET(d, cursor_part, (uint32_t)(next - c->queue));
		SCH_SET(d, cursor_tier, next->tier);
		SCH_SET(d, cursor_rank, sch__preempt_rank(c->st, next->walk.head));
		SCH_SET(d, cursor_priority, sch__priority_in(c->st, next->walk.head, next->part));
	}
	d->blocked = mu_arena_alloc(c->arena, sizeof(d->blocked[0]) * 2 * c->queue_count);
	d->seen = mu_arena_alloc(c->arena, (c->queue_count + 1) * sizeof(d->seen[0]));
	for (uint32_t i = 0; i < c->queue_count; i++) {
		d->seen[d->n_seen++] = c->queue[i].seen_key;
		if (!c->queue[i].blocked)
			continue;
		d->blocked[d->n_blocked++] = i;
		d->blocked[d->n_blocked++] = c->queue[i].blocker ? c->queue[i].blocker->id : 0;
	}
	/* Every feature version hands this list on. */
	if (c->ledger && c->has_served_quotas)
		d->seen[d->n_seen++] = d->basis;
	d->taken = mu_arena_alloc(c->arena, mu_bits_count(&c->named) * sizeof(void *));
	for (uint32_t r = mu_bits_next(&c->named, 0); r != UINT32_MAX; r = mu_bits_next(&c->named, r + 1))
		d->taken[d->n_taken++] = c->st->by_rank[r]->row->name;
}

/* Goes through the queues of all partitions together, by tier and then as precedence.c says. Suspended jobs resume, or keep
 * their CPUs, at their places in that order. False if the slice has ended first. */
static bool walk_queues(struct sch_cycle *c)
{
	static const struct sch_rank behind_all = {.key = UINT64_MAX};

	sch__list_suspended(c);
	sch__wake_classes(c);
	c->setup = c->steps; /* The next slice does all that again. */
	for (struct sch_queue *q; !c->ends_early && !sch__all_sleep(c) && (q = next_queue(c));
	     sch__wake_classes(c)) {
		if (sch__cycle_exhausted(c))
			return false;
		c->at = (struct sch_rank){.key = q->walk.head_key, .tier = q->tier};
		c->at_queue = (uint32_t)(q - c->queue);
		sch__resume_ahead_of(c, &c->at);
		if (sch__queue_gives_turns(c, q))
			q->seen_key = q->walk.head_key;
		if (sch__pass_sleeping(c, q))
			continue;
		if (!sch__visit(c, q, q->walk.head))
			return false;
		sch__pass_visited(c, q);
	}
	sch__pass_rest_asleep(c);
	sch__resume_ahead_of(c, &behind_all);
	return true;
}

/* False if the last slice has served the jobs within quotas, or the last cycle, and nothing has changed for them since. */
static bool has_news_for_quotas(struct sch_cycle *c)
{
	const Mu__ClusterRow *cluster = c->st->cluster;

	if (c->settled)
		return sch__new_jobs_may_go_first(c);
	bool were_served = cluster->cursor && cluster->n_seen == c->queue_count + 1;

	return !were_served || cluster->entries != cluster->seen[c->queue_count] + 1 || c->decision.bytes;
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

	/* 2. Take stock: what has changed, which jobs have plans, and what is promised. */
	sch__changes_open(c);
	sch__find_new_jobs(c);
	sch__plan_bounds_open(c);
	sch__charge_resuming_jobs(c);
	sch__drop_closed_plans(c);

	/* 3. Keep the promises: start the jobs that resume after a fault, and those that have preempted others. The
	 * claims that are left count against all other jobs. */
	sch__start_expedited_jobs(c);
	sch__start_claims(c);
	sch__charge_all_claims(c);
	sch__serve_service_places(c);
	sch__drop_claims_without_homes(c);
	sch__find_jobs_left_to_finish(c);

	/* 4. Give spare homes to the oldest borrowers. Then start the jobs that fit on their homes, or reclaim for them.
	 * Those that are about to become eligible keep their places. */
	sch__promote_borrowers(c);
	open_queues(c);
	if (c->ledger && !sch__serve_within_quotas(c, has_news_for_quotas(c)) && !sch__is_idle_trial(c))
		return false;
	c->has_served_quotas = true;

	/* 5. Go through the queues. Start each job that is awake, preempt for it, or give it a reason and a plan. */
	return walk_queues(c);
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

/* See idle_trial.h. The trial has one slice, and so sees the head of a very long queue only. */
static void try_idle_victims(const struct sch_state *st, struct mu_arena *arena, Mu__Decided *d)
{
	struct sch_cycle trial;

	if (!sch__needs_idle_trial(st))
		return;
	sch__cycle_open(&trial, st, d->budget, arena);
	trial.has_idle_victims = true;
	(void)schedule(&trial);
	sch__report_idle_victims(&trial, d);
	sch__cycle_close(&trial);
}

static bool says_something(const Mu__Decided *d)
{
	return d->n_start || d->n_reason || d->n_plan || d->n_stop || d->n_lost || d->n_preempt ||
	       d->n_resume || d->n_idle_gpus || d->n_homes || d->n_service || d->cursor_in || d->cursor_out;
}

void sch_wake_everything(const struct sch_state *st, bool wakes)
{
	st->scratch->wakes_everything = wakes;
}

Mu__Decided *sch__decide_observed(const struct sch_state *st, uint32_t budget_steps,
				  struct sch_observer *observer, struct mu_arena *arena)
{
	Mu__Decided *decision = new_decision(st, budget_steps, arena);
	struct sch_cycle c;

	sch__demand_cache_open(st, arena);
	sch__cycle_open(&c, st, budget_steps, arena);
	c.observer = observer;
	if (!schedule(&c))
		hand_over(&c, decision);
	sch__decide_homes(&c);
	write_lists(&c, decision);
	sch__write_changes(&c, decision);
	if (observer && observer->finished)
		observer->finished(&c);
	sch__cycle_close(&c);
	try_idle_victims(st, arena, decision);
	sch__demand_cache_close(st);
	return decision;
}

int sch_decide(const struct sch_state *st, uint32_t budget_steps, struct mu_arena *arena,
	       Mu__Event **ret_event)
{
	*ret_event = NULL;
	if (!sch_founded(st))
		return 0;
	Mu__Decided *decision = sch__decide_observed(st, budget_steps, NULL, arena);

	if (!says_something(decision)) {
		st->scratch->quiet_pos = decision->basis;
		return 0;
	}
	*ret_event = mu_arena_reserve(arena, sizeof(**ret_event));
	mu__event__init(*ret_event);
	(*ret_event)->kind_case = MU__EVENT__KIND_DECIDED;
	(*ret_event)->decided = decision;
	return 0;
}
