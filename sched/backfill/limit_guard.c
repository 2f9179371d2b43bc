/* sched/backfill/limit_guard.c: see limit_guard.h. */
#include "sched/backfill/limit_guard.h"

#include "sched/backfill/charges.h"
#include "sched/backfill/memo.h"
#include "sched/state/het_lookup.h"

enum { JOBS_PER_STEP = 4, STEPS_PER_KIND = 4 };

struct sch_limit_guard {
	struct sch_limit_line limits; /* with the plans of the first PLANNED_IN_LIMITS planned jobs ahead */
	size_t planned_in_limits;
	struct sch_list waiters; /* struct sch_limit_needs of the protected jobs */
	struct mu_map waiter_sizes, stops;
};

void sch__limit_guard_open(struct sch_cycle *c)
{
	c->guard = mu_arena_alloc(c->arena, sizeof(*c->guard));
	c->guard->limits = (struct sch_limit_line){
	    .st = c->st, .arena = c->arena, .steps = &c->steps, .setup_steps = &c->setup};
}

void sch__limit_guard_done(struct sch_cycle *c)
{
	sch__limit_line_done(&c->guard->limits);
	mu_map_clear(&c->guard->waiter_sizes);
	mu_map_clear(&c->guard->stops);
}

/* ---- jobs that wait for a limit ---- */

static bool has_waited_for_window(const struct sch_state *st, const struct sch_job *job)
{
	return st->cluster->now_usec - job->eligible_usec >= st->config.bf_window_usec;
}

static bool can_be_met(const struct sch_limit_needs *needs)
{
	for (size_t i = 0; i < needs->count; i++)
		if (needs->amount[i] > needs->limit[i].cap)
			return false;
	return true;
}

/* Whether REASON stands for one of NEEDS, which can all be met once other jobs end. */
static bool waits_for_release(const struct sch_limit_needs *needs, uint32_t reason)
{
	for (size_t i = 0; i < needs->count; i++)
		if (needs->limit[i].reason == reason)
			return can_be_met(needs);
	return false;
}

bool sch__assoc_limit_stops(const struct sch_state *st, const struct sch_job *job,
			    const struct sch_part *part, uint32_t reason, const struct sch_extra *extra)
{
	struct sch_headroom now[SCH_JOB_LIMITS_MAX];
	struct sch_limit_needs needs;

	if (!st->config.assoc_limit_stop)
		return false;
	sch__limit_needs(st, job, part, NULL, &needs);
	size_t count = sch__limit_headroom(st, job, part, extra, now, SCH_JOB_LIMITS_MAX);

	for (const struct sch_headroom *limit = now; limit < now + count; limit++)
		for (size_t i = 0; limit->of_assoc && limit->reason == reason && i < needs.count; i++)
			if (needs.limit[i].tally == limit->tally && needs.limit[i].tres == limit->tres &&
			    needs.amount[i] > limit->left)
				return can_be_met(&needs);
	return false;
}

/* Whether JOB, which is pending for REASON, is protected. If so, RET has its needs. EXTRA may be NULL. */
static bool is_protected_at_limit(const struct sch_state *st, const struct sch_job *job,
				  const struct sch_part *part, uint32_t reason, const struct sch_extra *extra,
				  struct sch_limit_needs *ret)
{
	if (!has_waited_for_window(st, job) && !sch__assoc_limit_stops(st, job, part, reason, extra))
		return false;
	sch__limit_needs(st, job, part, NULL, ret);
	return waits_for_release(ret, reason);
}

/* Sets RET to what A and B need together of the limits that they share. */
static void shared_needs(const struct sch_limit_needs *a, const struct sch_limit_needs *b,
			 struct sch_limit_needs *ret)
{
	ret->job = a->job;
	ret->count = 0;
	for (size_t i = 0; i < a->count; i++)
		for (size_t k = 0; k < b->count; k++) {
			if (a->limit[i].tally != b->limit[k].tally || a->limit[i].tres != b->limit[k].tres)
				continue;
			ret->limit[ret->count] = a->limit[i];
			ret->amount[ret->count++] = a->amount[i] + b->amount[k];
			break;
		}
}

/* Whether TAKER, which would run from now until END_USEC, delays WAITER, which has no plan. */
static bool delays_at_limit(struct sch_limit_line *limits, const struct sch_limit_needs *taker,
			    int64_t end_usec, const struct sch_limit_needs *waiter)
{
	int64_t now = limits->st->cluster->now_usec;
	struct sch_limit_needs both;

	shared_needs(waiter, taker, &both);
	if (!both.count)
		return false;
	int64_t open = sch__limits_first(limits, waiter, SCH_LIMITS_WITHOUT_PLANS, now, 1);

	return now < open && open < end_usec &&
	       sch__limits_first(limits, &both, SCH_LIMITS_WITHOUT_PLANS, open, 1) > open;
}

/* ---- finding them in the queues ---- */

/* Jobs that need the same amounts of the same limits are delayed by the same starts, so the first stands for all. */
static bool is_first_of_its_size(struct sch_cycle *c, const struct sch_limit_needs *needs)
{
	uint64_t key[3 * SCH_JOB_LIMITS_MAX];
	size_t count = 0;

	for (size_t i = 0; i < needs->count; i++) {
		key[count++] = (uintptr_t)needs->limit[i].tally; /* The map is never iterated. */
		key[count++] = needs->limit[i].tres;
		key[count++] = (uint64_t)needs->amount[i];
	}
	return !mu_map_put(&c->guard->waiter_sizes, key, count * sizeof(key[0]), c);
}

/* Whether the end of other jobs makes no difference: the limits have room for JOB now, or never will. */
static bool needs_no_release(struct sch_cycle *c, const struct sch_job *job, const struct sch_part *part)
{
	struct sch_limit_needs needs;

	sch__limit_needs(c->st, job, part, NULL, &needs);
	return !can_be_met(&needs) || sch__limits_first(&c->guard->limits, &needs, SCH_LIMITS_WITHOUT_PLANS,
							c->now_usec, 1) == c->now_usec;
}

/* Adds JOB to the protected jobs if it is one, or a task of it. False if another job with the same association, QOS,
 * shape and licenses may be one, too. */
static bool examine(struct sch_cycle *c, const struct sch_queue *q, const struct sch_job *job)
{
	struct sch_limit_needs needs;

	if (job->het_count || sch__cycle_plans(c, job).count >= sch__tasks_ready(c, job))
		return false;
	uint32_t reason = sch__cycle_obstacle(c, job, q->part);

	c->steps += STEPS_PER_KIND;
	if (!reason)
		return true;
	if (!is_protected_at_limit(c->st, job, q->part, reason, &c->extra, &needs))
		return needs_no_release(c, job, q->part);
	if (sch__cycle_request(c, job, q->part)->reason)
		return false;
	if (!is_first_of_its_size(c, &needs))
		return true;
	sch__list_add(c, &c->guard->waiters, mu_arena_dup(c->arena, &needs, sizeof needs));
	return true;
}

/* Examines the jobs of Q that are ahead of the one being visited, and that this slice has not examined yet. */
static void find_waiters(struct sch_cycle *c, struct sch_queue *q)
{
	MU_CLEANUP(mu_map_clear) struct mu_map known = {0}; /* never iterated */
	uint64_t end_key = q->tier > c->at.tier ? UINT64_MAX : c->at.key, key = 0, looks = 0;
	struct mu_map_walk walk;

	if (!sch__queue_is_open(q) || q->tier < c->at.tier || q->unexamined_key >= end_key)
		return;
	mu_map_walk_from_u64(&walk, &q->part->queue, q->unexamined_key);
	q->unexamined_key = end_key;
	for (const struct sch_job *job; (job = mu_map_walk_next_u64(&walk, &key)) && key < end_key; looks++) {
		if (!c->st->config.assoc_limit_stop && !has_waited_for_window(c->st, job))
			continue;
		const uint64_t kind[] = {job->assoc, (uintptr_t)job->qos, job->shape->id,
					 (uintptr_t)sch__rare(job)->licenses};

		if (!mu_map_get(&known, kind, sizeof kind) && examine(c, q, job))
			mu_map_put(&known, kind, sizeof kind, c);
	}
	c->steps += looks / JOBS_PER_STEP;
}

static bool delays_waiter(struct sch_cycle *c, const struct sch_limit_needs *needs, int64_t end_usec)
{
	uint64_t budgeted = c->steps - c->setup;

	for (struct sch_queue *q = c->queue; q < c->queue + c->queue_count; q++)
		find_waiters(c, q);
	c->setup = c->steps - budgeted; /* The next slice finds them again. */
	c->steps += c->guard->waiters.count / JOBS_PER_STEP;
	for (size_t i = 0; i < c->guard->waiters.count; i++) {
		const struct sch_limit_needs *waiter = c->guard->waiters.v[i];

		if (!sch__het_same(waiter->job, needs->job) && !sch__all_started(c, waiter->job) &&
		    delays_at_limit(&c->guard->limits, needs, end_usec, waiter))
			return true;
	}
	return false;
}

/* ---- starts and plans ---- */

void sch__limit_guard_keep(struct sch_cycle *c, const struct sch_plan *plan)
{
	if (!plan->binds)
		return;
	sch__limit_line_add(&c->guard->limits, &(struct sch_limit_hold){.job = plan->job,
									.part = plan->part,
									.from_usec = plan->from_usec,
									.until_usec = plan->until_usec,
									.is_plan = true,
									.dropped = &plan->dropped});
}

struct sch_limit_line *sch__cycle_limits(struct sch_cycle *c)
{
	for (; c->guard->planned_in_limits < c->planned_ahead.count; c->guard->planned_in_limits++) {
		const struct sch_planned_job *ahead = c->planned_ahead.v[c->guard->planned_in_limits];

		for (const struct sch_plan *plan = sch__line_plans(sch__cycle_line(c), ahead->job->id); plan;
		     plan = plan->next)
			if (!plan->is_kept && plan->part == ahead->part)
				sch__limit_guard_keep(c, plan);
	}
	return &c->guard->limits;
}

void sch__limit_guard_start(struct sch_cycle *c, const struct sch_charge *start)
{
	struct sch_limit_hold hold = {start->job,  start->part,	    &start->demand,
				      c->now_usec, start->end_usec, .dropped = &start->is_cancelled};

	sch__limit_line_add(&c->guard->limits, &hold);
}

int64_t sch__limit_guard_allows(struct sch_cycle *c, const struct sch_limit_needs *needs, int64_t end_usec)
{
	if (!needs->count || !c->st->config.backfill)
		return c->now_usec;
	if (delays_waiter(c, needs, end_usec))
		return INT64_MAX;
	if (!c->planned_ahead.count)
		return c->now_usec;
	/* The limits allow it now. They count a node only once, so the timeline may know of less room than there is. */
	struct sch_limit_line *limits = sch__cycle_limits(c);
	int64_t open = sch__limits_first(limits, needs, SCH_LIMITS_WITHOUT_PLANS, c->now_usec, 1);

	if (open >= end_usec)
		return c->now_usec;
	int64_t first = sch__limits_first(limits, needs, SCH_LIMITS_WITHOUT_OWN_PLANS, open, end_usec - open);

	return first == open ? c->now_usec : first;
}

static uint64_t stop_key(const struct sch_job *job, uint32_t reason)
{
	return (uint64_t)job->assoc << 32 | reason;
}

static bool is_first_to_stop(const struct sch_cycle *c, const struct sch_queue *q, const struct sch_job *job,
			     uint32_t reason)
{
	return !mu_map_get_u64(&c->guard->stops, stop_key(job, reason)) &&
	       sch__assoc_limit_stops(c->st, job, q->part, reason, &c->extra);
}

bool sch__is_planned_at_limit(struct sch_cycle *c, const struct sch_queue *q, const struct sch_job *job,
			      uint32_t reason)
{
	struct sch_limit_needs needs;

	if (!c->st->config.backfill || !c->st->accounts.policy.limits)
		return false;
	if (sch__cycle_plans(c, job).part != q->part)
		return is_first_to_stop(c, q, job, reason);
	sch__limit_needs(c->st, job, q->part, NULL, &needs);
	return waits_for_release(&needs, reason);
}

void sch__limit_guard_pass(struct sch_cycle *c, const struct sch_queue *q, const struct sch_job *job,
			   uint32_t reason)
{
	if (is_first_to_stop(c, q, job, reason) && !sch__cycle_request(c, job, q->part)->reason)
		mu_map_put_u64(&c->guard->stops, stop_key(job, reason), c);
}
