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

/* The jobs that hold parts of limits: those in the state, and those that the slice has started. */
struct holders {
	const struct sch_state *st;
	const struct sch_list *started; /* may be NULL */
	uint64_t *steps;
	/* The results of release_time so far, in ARENA. NULL: it remembers none. */
	struct mu_map *known;
	struct mu_arena *arena;
};

static int64_t held_by_running(const struct sch_state *st, const struct sch_headroom *limit,
			       const struct sch_job *job)
{
	struct sch_spot spots[SCH_SPOTS];
	struct sch_demand held;

	if (!counts_under(limit, spots, sch__run_spots(st, job, spots)))
		return 0;
	sch__demand_running(st, job, &held);
	return amount_of(limit, &held);
}

static int64_t held_by_taker(const struct sch_state *st, const struct sch_headroom *limit,
			     const struct sch_limit_taker *taker)
{
	struct sch_spot spots[SCH_SPOTS];

	return counts_under(limit, spots, spots_of(st, taker, spots)) ? amount_of(limit, taker->demand) : 0;
}

/* The end of the holder with which AMOUNT of LIMIT is released; INT64_MAX if not by UNTIL_USEC. */
static int64_t find_release(const struct holders *h, const struct sch_headroom *limit, int64_t amount,
			    int64_t until_usec)
{
	size_t next = 0, started = h->started ? h->started->count : 0;
	struct mu_map_walk walk;
	uint64_t running_end = 0;

	mu_map_walk_from_u64(&walk, &h->st->running, 0);
	const struct sch_job *running = mu_map_walk_next_u64(&walk, &running_end);

	while (running || next < started) {
		const struct sch_limit_taker *taker = next < started ? h->started->v[next] : NULL;
		bool is_taker = taker && (!running || taker->end_usec < (int64_t)running_end);
		int64_t end = is_taker ? taker->end_usec : (int64_t)running_end;

		if (end > until_usec)
			break;
		++*h->steps;
		if (is_taker) {
			amount -= held_by_taker(h->st, limit, taker);
			next++;
		} else {
			amount -= held_by_running(h->st, limit, running);
			running = mu_map_walk_next_u64(&walk, &running_end);
		}
		if (amount <= 0)
			return end;
	}
	return INT64_MAX;
}

/* When the holders will have released AMOUNT of LIMIT; INT64_MAX if not by UNTIL_USEC. Many jobs ahead ask for the same
 * amount, and each search walks the running jobs. */
static int64_t release_time(const struct holders *h, const struct sch_headroom *limit, int64_t amount,
			    int64_t until_usec)
{
	/* The map is never iterated. */
	const uint64_t key[] = {(uintptr_t)limit->tally, limit->tres, (uint64_t)amount};
	const int64_t *known = h->known ? mu_map_get(h->known, key, sizeof key) : NULL;
	int64_t now = h->st->cluster->now_usec;
	int64_t end = known ? *known : find_release(h, limit, amount, until_usec);

	if (end == INT64_MAX || end > until_usec)
		return INT64_MAX;
	if (h->known && !known)
		mu_map_put(h->known, key, sizeof key, mu_arena_dup(h->arena, &end, sizeof end));
	return end > now ? end : now + 1;
}

/* When all LIMITS let their job start; INT64_MAX if not by UNTIL_USEC, or if something else is its REASON. */
static int64_t limits_open(const struct holders *h, const struct limits *limits, uint32_t reason,
			   int64_t until_usec)
{
	int64_t last = 0;
	bool is_reason = false;

	for (const struct sch_headroom *limit = limits->v; limit < limits->v + limits->count; limit++) {
		int64_t wanted = amount_of(limit, &limits->demand);

		if (!wanted || wanted <= limit->left)
			continue;
		int64_t at = release_time(h, limit, wanted - limit->left, until_usec);

		last = at > last ? at : last;
		is_reason = is_reason || limit->reason == reason;
	}
	return is_reason ? last : INT64_MAX;
}

static bool delays(const struct holders *holders, const struct sch_limit_taker *taker,
		   const struct sch_passed_job *ahead, int64_t planned_usec)
{
	const struct sch_state *st = holders->st;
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
			start = limits_open(holders, &limits, ahead->reason, INT64_MAX);
		if (taker->end_usec <= start)
			return false;
		if (release_time(holders, limit, theirs + own - limit->left, start) == INT64_MAX)
			return true;
	}
	return false;
}

bool sch__delays_by_limit(const struct sch_state *st, const struct sch_limit_taker *taker,
			  const struct sch_passed_job *ahead, int64_t planned_usec)
{
	struct holders holders = {.st = st, .started = taker->started, .steps = taker->steps};

	return delays(&holders, taker, ahead, planned_usec);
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

void sch__limit_guard_take(struct sch_cycle *c, const struct sch_limit_taker *taker)
{
	struct sch_limit_taker *copy = mu_arena_dup(c->arena, taker, sizeof(*taker));
	struct sch_list *list = &c->limit_takers;
	size_t i = list->count;

	copy->demand = mu_arena_dup(c->arena, taker->demand, sizeof(*taker->demand));
	sch__list_add(c, list, copy);
	for (; i > 0 && ((const struct sch_limit_taker *)list->v[i - 1])->end_usec > copy->end_usec; i--)
		list->v[i] = list->v[i - 1];
	list->v[i] = copy;
}

void sch__limit_guard_give_back(struct sch_cycle *c, const struct sch_job *job)
{
	struct sch_list *list = &c->limit_takers;
	size_t kept = 0;

	for (size_t i = 0; i < list->count; i++)
		if (((const struct sch_limit_taker *)list->v[i])->job != job)
			list->v[kept++] = list->v[i];
	list->count = kept;
}

bool sch__limit_guard_refuses(struct sch_cycle *c, const struct sch_limit_taker *taker)
{
	if (!c->st->accounts.policy.limits || !c->st->config.backfill || !c->passed_jobs.count)
		return false;
	MU_CLEANUP(mu_map_clear) struct mu_map known = {0};
	struct holders holders = {c->st, taker->started, taker->steps, &known, c->arena};
	enum sharing sharing = shares_limits(c->st, taker);

	for (size_t i = 0; sharing != WITH_NOBODY && i < c->passed_jobs.count; i++) {
		const struct sch_passed_job *ahead = c->passed_jobs.v[i];

		if (sharing == WITH_OWN_JOBS && ahead->job->who->uid != taker->job->who->uid)
			continue;
		int64_t planned = sch__cycle_plans(c, ahead->job).start_usec;
		bool still_waits = planned || (ahead->reason && !sch__all_started(c, ahead->job));

		if (still_waits && !sch__het_same(ahead->job, taker->job) &&
		    delays(&holders, taker, ahead, planned))
			return true;
	}
	return false;
}

/* Of the jobs of one association that wait for the same kind of limit, only the first can have a plan. */
static uint64_t waiter_key(const struct sch_job *job, uint32_t reason)
{
	return (uint64_t)job->assoc << 32 | reason;
}

/* Whether the head of Q is planned although it waits for a limit. A job that has a plan stays ahead of those behind it. */
static bool is_planned_at_limit(struct sch_cycle *c, const struct sch_queue *q, const struct sch_job *job,
				uint32_t reason)
{
	bool is_first =
	    q->passed < SCH_FULL_VISITS && !mu_map_get_u64(&c->limit_waiters, waiter_key(job, reason));

	return sch__cycle_plans(c, job).part == q->part ||
	       (is_first && sch__assoc_limit_stops(c->st, job, q->part, reason, &c->extra));
}

int64_t sch__limits_open_for_plan(struct sch_cycle *c, const struct sch_queue *q, const struct sch_job *job,
				  uint32_t reason)
{
	const uint64_t planned_bit = UINT64_C(1) << 31;
	struct limits limits;

	if (!c->st->config.backfill || !c->st->accounts.policy.limits ||
	    !is_planned_at_limit(c, q, job, reason))
		return 0;
	/* The association's further jobs would find the limit used by this one. */
	if (mu_map_put_u64(&c->limit_waiters, waiter_key(job, reason) | planned_bit, c))
		return 0;
	read_limits(c->st, job, q->part, &c->extra, &limits);
	struct holders holders = {.st = c->st, .started = &c->limit_takers, .steps = &c->steps};
	int64_t open = limits_open(&holders, &limits, reason, INT64_MAX);

	return open < INT64_MAX ? open : 0;
}

int64_t sch__limits_open(const struct sch_state *st, const struct sch_job *job, const struct sch_part *part)
{
	uint64_t steps = 0;
	struct holders holders = {.st = st, .steps = &steps};
	struct limits limits;

	if (!st->accounts.policy.limits)
		return 0;
	read_limits(st, job, part, NULL, &limits);
	if (!limits.count)
		return 0;
	uint32_t reason = sch__limit_start(st, job, part, &limits.demand, job->time_limit_sec, NULL);
	int64_t open = reason ? limits_open(&holders, &limits, reason, INT64_MAX) : 0;

	return open < INT64_MAX ? open : 0;
}

/* Jobs that need the same amounts of the same limits are delayed by the same starts, so the first stands for all. */
static bool is_first_of_its_size(struct sch_cycle *c, const struct limits *limits, uint64_t kind)
{
	uint64_t key[1 + 2 * LIMITS_MAX] = {kind};
	size_t count = 1;

	for (const struct sch_headroom *limit = limits->v; limit < limits->v + limits->count; limit++) {
		key[count++] = (uintptr_t)limit->tally; /* The map is never iterated. */
		key[count++] = (uint64_t)amount_of(limit, &limits->demand);
	}
	return !mu_map_put(&c->limit_waiters, key, count * sizeof(key[0]), c);
}

void sch__limit_guard_note(struct sch_cycle *c, const struct sch_queue *q, const struct sch_job *job,
			   uint32_t reason)
{
	struct sch_passed_job passed = {job, q->part, reason};
	struct limits limits;

	if (!sch__is_protected_at_limit(c->st, job, q->part, reason, &c->extra) ||
	    sch__cycle_request(c, job, q->part)->notes->reason)
		return;
	read_limits(c->st, job, q->part, &c->extra, &limits);
	for (size_t i = 0; i < limits.count; i++)
		if (amount_of(&limits.v[i], &limits.demand) > limits.v[i].cap)
			return;
	mu_map_put_u64(&c->limit_waiters, waiter_key(job, reason), c);
	if (limits.count && is_first_of_its_size(c, &limits, waiter_key(job, reason)))
		sch__list_add(c, &c->passed_jobs, mu_arena_dup(c->arena, &passed, sizeof passed));
}
