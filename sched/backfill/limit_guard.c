/* sched/backfill/limit_guard.c: see limit_guard.h. */
#include "sched/backfill/limit_guard.h"

#include "proto/config/keys.h"
#include "sched/policy/limit.h"
#include "sched/state/demand.h"
#include "sched/state/het_lookup.h"
#include "sched/state/tally.h"

enum { LIMITS_MAX = 32 };

/* The limits of one pending job. */
struct limits {
	struct sch_headroom v[LIMITS_MAX];
	size_t count;
	struct sch_demand demand;
};

static void read_limits(const struct sch_state *st, const struct sch_job *job, const struct sch_part *part,
			const struct sch_extra *extra, struct limits *ret)
{
	ret->count = sch__limit_headroom(st, job, part, extra, ret->v, LIMITS_MAX);
	if (ret->count)
		sch__demand_waiting(st, job, part, &ret->demand);
}

static int64_t amount_of(const struct sch_headroom *limit, const struct sch_demand *demand)
{
	return limit->tres == SCH_TRES_MAX ? 1 : demand->v[limit->tres];
}

static bool counts_under(const struct sch_headroom *limit, const struct sch_spot *spots, uint32_t count)
{
	for (const struct sch_spot *s = spots; s < spots + count; s++)
		if (s->tally == limit->tally)
			return true;
	return false;
}

static uint32_t spots_of(const struct sch_state *st, const struct sch_limit_taker *taker,
			 struct sch_spot *ret)
{
	const struct sch_job *job = taker->job;

	return sch__spots(st, job->assoc, sch__text(job->qos), taker->part->row->conf->qos,
			  sch__text(job->who->user), sch__text(job->account), ret);
}

/* When running jobs will have released AMOUNT of LIMIT; INT64_MAX if not by UNTIL_USEC. */
static int64_t release_time(const struct sch_state *st, const struct sch_headroom *limit, int64_t amount,
			    int64_t until_usec, uint64_t *steps)
{
	struct sch_spot spots[SCH_SPOTS];
	struct sch_demand held;
	struct mu_map_walk walk;
	uint64_t end = 0;

	mu_map_walk_from_u64(&walk, &st->running, 0);
	for (const struct sch_job *job;
	     (job = mu_map_walk_next_u64(&walk, &end)) && (int64_t)end <= until_usec;) {
		++*steps;
		if (!counts_under(limit, spots, sch__run_spots(st, job, spots)))
			continue;
		sch__demand_running(st, job, &held);
		amount -= amount_of(limit, &held);
		if (amount <= 0)
			return (int64_t)end > st->cluster->now_usec ? (int64_t)end
								    : st->cluster->now_usec + 1;
	}
	return INT64_MAX;
}

/* When all LIMITS let their job start; INT64_MAX if not by UNTIL_USEC, or if something else is its REASON. */
static int64_t limits_open(const struct sch_state *st, const struct limits *limits, uint32_t reason,
			   int64_t until_usec, uint64_t *steps)
{
	int64_t last = 0;
	bool is_reason = false;

	for (const struct sch_headroom *limit = limits->v; limit < limits->v + limits->count; limit++) {
		int64_t wanted = amount_of(limit, &limits->demand);

		if (!wanted || wanted <= limit->left)
			continue;
		int64_t at = release_time(st, limit, wanted - limit->left, until_usec, steps);

		last = at > last ? at : last;
		is_reason = is_reason || limit->reason == reason;
	}
	return is_reason ? last : INT64_MAX;
}

bool sch__delays_by_limit(const struct sch_state *st, const struct sch_limit_taker *taker,
			  const struct sch_passed_job *ahead, int64_t planned_usec)
{
	struct sch_spot spots[SCH_SPOTS];
	struct limits limits;
	int64_t start = planned_usec;

	if (taker->end_usec <= planned_usec)
		return false;
	read_limits(st, ahead->job, ahead->part, taker->extra, &limits);
	uint32_t spot_count = limits.count ? spots_of(st, taker, spots) : 0;

	*taker->steps += 2;
	for (const struct sch_headroom *limit = limits.v; limit < limits.v + limits.count; limit++) {
		int64_t theirs = amount_of(limit, &limits.demand), own = amount_of(limit, taker->demand);

		if (!theirs || !own || theirs + own <= limit->left || !counts_under(limit, spots, spot_count))
			continue;
		if (!start)
			start = limits_open(st, &limits, ahead->job->reason, INT64_MAX, taker->steps);
		if (taker->end_usec <= start)
			return false;
		if (release_time(st, limit, theirs + own - limit->left, start, taker->steps) == INT64_MAX)
			return true;
	}
	return false;
}

bool sch__assoc_limit_stops(const struct sch_state *st, const struct sch_job *job,
			    const struct sch_part *part, uint32_t reason, const struct sch_extra *extra)
{
	const Mu__Config *config = sch__conf(st);
	struct limits limits;
	bool is_reason = false;

	if (!config->plan_options || !mu_conf_SchedulerParameters_assoc_limit_stop(config))
		return false;
	read_limits(st, job, part, extra, &limits);
	for (const struct sch_headroom *limit = limits.v; limit < limits.v + limits.count; limit++) {
		int64_t wanted = amount_of(limit, &limits.demand);

		if (wanted > limit->cap)
			return false;
		is_reason = is_reason || (limit->of_assoc && limit->reason == reason && wanted > limit->left);
	}
	return is_reason;
}

bool sch__is_protected_at_limit(const struct sch_state *st, const struct sch_job *job,
				const struct sch_part *part, uint32_t reason, const struct sch_extra *extra)
{
	return st->cluster->now_usec - job->eligible_usec >= st->config.bf_window_usec ||
	       sch__assoc_limit_stops(st, job, part, reason, extra);
}

/* ---- within a cycle ---- */

enum sharing { WITH_NOBODY, WITH_OWN_JOBS, WITH_OTHER_USERS };

static enum sharing shares_limits(const struct sch_state *st, const struct sch_limit_taker *taker)
{
	struct sch_headroom v[LIMITS_MAX];
	size_t count = sch__limit_headroom(st, taker->job, taker->part, NULL, v, LIMITS_MAX);

	for (size_t i = 0; i < count; i++)
		if (!v[i].of_user)
			return WITH_OTHER_USERS;
	return count ? WITH_OWN_JOBS : WITH_NOBODY;
}

bool sch__limit_guard_refuses(struct sch_cycle *c, const struct sch_limit_taker *taker)
{
	if (!c->st->accounts.policy.limits || !c->st->config.backfill || !c->passed_jobs.count)
		return false;
	enum sharing sharing = shares_limits(c->st, taker);

	for (size_t i = 0; sharing != WITH_NOBODY && i < c->passed_jobs.count; i++) {
		const struct sch_passed_job *ahead = c->passed_jobs.v[i];

		if (sharing == WITH_OWN_JOBS && ahead->job->who->uid != taker->job->who->uid)
			continue;
		int64_t planned = sch__cycle_plans(c, ahead->job).start_usec;
		bool still_waits = planned || (ahead->waits_for_limit && !sch__tasks_started(c, ahead->job));

		if (still_waits && !sch__het_same(ahead->job, taker->job) &&
		    sch__delays_by_limit(c->st, taker, ahead, planned))
			return true;
	}
	return false;
}

/* Of the jobs of one association that wait for the same kind of limit, the first is protected. */
static uint64_t waiter_key(const struct sch_job *job, uint32_t reason)
{
	return (uint64_t)job->assoc << 32 | reason;
}

/* The time by which the limits have to let the head of Q start, if it is to have a plan; 0: it has none in any case. */
static int64_t latest_opening(struct sch_cycle *c, const struct sch_queue *q, const struct sch_job *job,
			      uint32_t reason)
{
	struct sch_plan_summary plans = sch__cycle_plans(c, job);
	bool is_first =
	    q->passed < SCH_FULL_VISITS && !mu_map_get_u64(&c->limit_waiters, waiter_key(job, reason));

	if (is_first && sch__assoc_limit_stops(c->st, job, q->part, reason, &c->extra))
		return INT64_MAX - 1;
	return plans.part == q->part ? plans.start_usec : 0;
}

int64_t sch__limits_open_for_plan(struct sch_cycle *c, const struct sch_queue *q, const struct sch_job *job,
				  uint32_t reason)
{
	const uint64_t planned_bit = UINT64_C(1) << 31;
	struct limits limits;

	if (!c->st->config.backfill || !c->st->accounts.policy.limits)
		return 0;
	int64_t latest = latest_opening(c, q, job, reason);

	/* The association's further jobs would find the limit used by this one. */
	if (!latest || mu_map_put_u64(&c->limit_waiters, waiter_key(job, reason) | planned_bit, c))
		return 0;
	read_limits(c->st, job, q->part, &c->extra, &limits);
	int64_t open = limits_open(c->st, &limits, reason, latest, &c->steps);

	return open <= latest ? open : 0;
}

void sch__limit_guard_note(struct sch_cycle *c, const struct sch_queue *q, const struct sch_job *job,
			   uint32_t reason)
{
	struct sch_passed_job passed = {job, q->part, .waits_for_limit = true};
	uint64_t kind = waiter_key(job, reason);

	if (mu_map_get_u64(&c->limit_waiters, kind) ||
	    !sch__is_protected_at_limit(c->st, job, q->part, reason, &c->extra) ||
	    sch__cycle_request(c, job, q->part)->notes->reason)
		return;
	struct limits limits;

	read_limits(c->st, job, q->part, &c->extra, &limits);
	for (size_t i = 0; i < limits.count; i++)
		if (amount_of(&limits.v[i], &limits.demand) > limits.v[i].cap)
			return;
	mu_map_put_u64(&c->limit_waiters, kind, c);
	if (limits.count)
		sch__list_add(c, &c->passed_jobs, mu_arena_dup(c->arena, &passed, sizeof passed));
}
