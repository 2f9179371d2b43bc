/* sched/backfill/limit_line.c: see limit_line.h. */
#include "sched/backfill/limit_line.h"

#include "proto/base/map_walk.h"
#include "proto/base/min_max.h"
#include "sched/backfill/table.h"
#include "sched/state/demand.h"
#include "sched/state/queue.h"
#include "sched/state/tally.h"

enum { CHANGES_PER_STEP = 64, RUNNING_PER_STEP = 2, ROOM_FOR_CHANGES = 16 };

struct entry {
	struct entry *next;
	const struct sch_limit_hold *hold; /* NULL for a running job of the state */
	const struct sch_job *job;
};

struct change {
	int64_t at_usec, amount;	   /* by which what is left grows */
	const struct sch_limit_hold *hold; /* NULL for a running job of the state */
};

/* The changes to one limit in order of time, what is given back first. */
struct profile {
	struct profile *next;
	uint32_t tres;
	struct change *v;
	size_t count, cap;
};

/* The jobs that count in one tally. */
struct group {
	struct entry *holds, *running;
	size_t running_count;
	int64_t added[SCH_TRES_MAX + 1]; /* by all holds together, dropped ones too */
	struct profile *profiles;
};

static int64_t amount_of(uint32_t tres, const struct sch_demand *demand)
{
	return tres == SCH_TRES_MAX ? 1 : demand->v[tres];
}

void sch__limit_needs(const struct sch_state *st, const struct sch_job *job, const struct sch_part *part,
		      const struct sch_demand *demand, struct sch_limit_needs *ret)
{
	size_t count = 0;
	struct sch_demand asked;

	ret->job = job;
	ret->count = 0;
	if (st->accounts.policy.limits)
		count = sch__limit_headroom(st, job, part, NULL, ret->limit, SCH_JOB_LIMITS_MAX);
	if (count && !demand) {
		sch__demand_waiting(st, job, part, &asked);
		demand = &asked;
	}
	for (size_t i = 0; i < count; i++) {
		ret->limit[ret->count] = ret->limit[i];
		ret->amount[ret->count] = amount_of(ret->limit[i].tres, demand);
		if (ret->amount[ret->count] > 0)
			ret->count++;
	}
}

/* ---- who holds what ---- */

static struct group *group_of(struct sch_limit_line *limits, const struct sch_tally *tally)
{
	struct group *group = mu_map_get_u64(&limits->groups, (uintptr_t)tally);

	if (!group) {
		group = mu_arena_alloc(limits->arena, sizeof(*group));
		mu_map_put_u64(&limits->groups, (uintptr_t)tally, group);
	}
	return group;
}

/* Keeps the COUNT SPOTS at which a limit can apply, and returns their number. The job's own association inherits
 * MaxJobs from those above it. */
static uint32_t limited_spots(struct sch_spot *spots, uint32_t count)
{
	uint32_t kept = 0;
	bool inherits = false;

	for (uint32_t i = 0; i < count; i++)
		inherits =
		    inherits || (spots[i].kind == 'A' && spots[i].caps->plain[SCH_LIMIT_MAX_JOBS] >= 0);
	for (uint32_t i = 0; i < count; i++) {
		bool is_limited = spots[i].caps->any || (spots[i].kind == 'A' && inherits);

		if (spots[i].kind == 'A')
			inherits = false;
		if (spots[i].tally && is_limited)
			spots[kept++] = spots[i];
	}
	return kept;
}

static void push(struct sch_limit_line *limits, struct entry **list, const struct sch_limit_hold *hold,
		 const struct sch_job *job)
{
	struct entry entry = {*list, hold, job};

	*list = mu_arena_dup(limits->arena, &entry, sizeof entry);
}

static bool comes_after(const struct change *a, const struct change *b)
{
	return a->at_usec != b->at_usec ? a->at_usec > b->at_usec : a->amount < 0 && b->amount >= 0;
}

static void insert(struct sch_limit_line *limits, struct profile *profile, struct change change)
{
	size_t i = profile->count;

	if (profile->count == profile->cap) {
		const struct change *old = profile->v;

		profile->cap = 2 * profile->cap + ROOM_FOR_CHANGES;
		profile->v = mu_arena_reserve(limits->arena, profile->cap * sizeof change);
		if (profile->count)
			memcpy(profile->v, old, profile->count * sizeof change);
	}
	for (; i > 0 && comes_after(&profile->v[i - 1], &change); i--)
		profile->v[i] = profile->v[i - 1];
	profile->v[i] = change;
	*limits->steps += (profile->count++ - i) / CHANGES_PER_STEP;
}

static void insert_hold(struct sch_limit_line *limits, struct profile *profile,
			const struct sch_limit_hold *hold)
{
	int64_t amount = amount_of(profile->tres, hold->demand);

	if (amount <= 0 || hold->until_usec <= hold->from_usec)
		return;
	insert(limits, profile, (struct change){hold->from_usec, -amount, hold});
	insert(limits, profile, (struct change){hold->until_usec, amount, hold});
}

void sch__limit_line_add(struct sch_limit_line *limits, const struct sch_limit_hold *hold)
{
	const struct sch_state *st = limits->st;
	const struct sch_job *job = hold->job;
	struct sch_spot spots[SCH_SPOTS];

	if (!st->accounts.policy.limits)
		return;
	uint32_t count = sch__limit_spots(st, job, hold->part, spots);

	count = limited_spots(spots, count);
	if (!count)
		return;
	struct sch_limit_hold *copy = mu_arena_dup(limits->arena, hold, sizeof(*hold));
	struct sch_demand *demand = mu_arena_reserve(limits->arena, sizeof(*demand));

	if (hold->demand)
		*demand = *hold->demand;
	else
		sch__demand_waiting(st, job, hold->part, demand);
	copy->demand = demand;
	for (uint32_t i = 0; i < count; i++) {
		struct group *group = group_of(limits, spots[i].tally);

		push(limits, &group->holds, copy, job);
		group->added[SCH_TRES_MAX]++;
		for (uint32_t tres = 0; tres < st->accounts.tres_count; tres++)
			group->added[tres] += demand->v[tres];
		for (struct profile *profile = group->profiles; profile; profile = profile->next)
			insert_hold(limits, profile, copy);
	}
}

void sch__limit_line_done(struct sch_limit_line *limits)
{
	mu_map_clear(&limits->groups);
}

/* The groups of all running jobs with one owner, account, QOS and QOS of the partition. */
struct run_groups {
	bool is_known;
	uint32_t count;
	struct group **group;
};

static const struct run_groups *groups_of_run(struct sch_limit_line *limits, struct sch_table *known,
					      const struct sch_job *job)
{
	const uint64_t key[] = {job->assoc, (uintptr_t)job->qos, (uintptr_t)job->run->part_qos,
				(uintptr_t)job->who->user, (uintptr_t)job->account};
	struct run_groups *groups =
	    sch__table_record(known, limits->arena, key, sizeof key / sizeof *key, sizeof(*groups));
	struct sch_spot spots[SCH_SPOTS];

	if (groups->is_known)
		return groups;
	groups->is_known = true;
	groups->count = limited_spots(spots, sch__run_spots(limits->st, job, spots));
	groups->group = mu_arena_reserve(limits->arena, groups->count * sizeof(void *));
	for (uint32_t i = 0; i < groups->count; i++)
		groups->group[i] = group_of(limits, spots[i].tally);
	return groups;
}

/* Gives each group its running jobs, the last to end first. */
static void sort_out_running(struct sch_limit_line *limits)
{
	struct sch_table known = {0};
	struct mu_map_walk walk;
	uint64_t end = 0;

	mu_map_walk_from_u64(&walk, &limits->st->running, 0);
	for (const struct sch_job *job; (job = mu_map_walk_next_u64(&walk, &end));) {
		const struct run_groups *groups = groups_of_run(limits, &known, job);

		for (uint32_t i = 0; i < groups->count; i++) {
			push(limits, &groups->group[i]->running, NULL, job);
			groups->group[i]->running_count++;
		}
	}
	*limits->steps += limits->st->running.count / RUNNING_PER_STEP;
	limits->knows_running = true;
}

/* Merges the ends of the running jobs of GROUP into PROFILE, from the last one down. */
static void add_running(struct sch_limit_line *limits, const struct group *group, struct profile *profile)
{
	int64_t soonest = limits->st->cluster->now_usec + 1;
	const struct change *old = profile->v;
	size_t old_left = profile->count, at = profile->count + group->running_count;

	profile->count = at;
	profile->cap = at + ROOM_FOR_CHANGES;
	profile->v = mu_arena_reserve(limits->arena, profile->cap * sizeof(struct change));
	for (const struct entry *e = group->running; e; e = e->next) {
		struct sch_demand held;

		sch__demand_running(limits->st, e->job, &held);
		struct change end = {MU_MAX(sch__line_end_usec(e->job), soonest),
				     amount_of(profile->tres, &held), NULL};

		while (old_left && comes_after(&old[old_left - 1], &end))
			profile->v[--at] = old[--old_left];
		profile->v[--at] = end;
	}
	while (old_left)
		profile->v[--at] = old[--old_left];
}

static const struct profile *profile_of(struct sch_limit_line *limits, struct group *group, uint32_t tres)
{
	struct profile *profile = group->profiles;
	uint64_t steps_before = *limits->steps;

	while (profile && profile->tres != tres)
		profile = profile->next;
	if (profile)
		return profile;
	if (!limits->knows_running)
		sort_out_running(limits);
	profile = mu_arena_reserve(limits->arena, sizeof(*profile));
	*profile = (struct profile){.next = group->profiles, .tres = tres};
	group->profiles = profile;
	for (const struct entry *e = group->holds; e; e = e->next)
		insert_hold(limits, profile, e->hold);
	add_running(limits, group, profile);
	*limits->steps += profile->count / RUNNING_PER_STEP;
	*limits->setup_steps += *limits->steps - steps_before;
	return profile;
}

/* ---- questions ---- */

static bool counts(const struct sch_limit_hold *hold, enum sch_limit_view view, const struct sch_job *job)
{
	if (!hold)
		return true;
	if (hold->dropped && *hold->dropped)
		return false;
	if (!hold->is_plan || view == SCH_LIMITS_WITH_ALL_PLANS)
		return true;
	return view == SCH_LIMITS_WITHOUT_OWN_PLANS && hold->job != job;
}

/* As sch__limits_first, for the limit at INDEX alone. */
static int64_t first_gap(struct sch_limit_line *limits, const struct sch_limit_needs *needs, size_t index,
			 enum sch_limit_view view, int64_t from_usec, int64_t length_usec)
{
	const struct sch_headroom *limit = &needs->limit[index];
	struct group *group = group_of(limits, limit->tally);
	int64_t spare = limit->left - needs->amount[index], start = from_usec;
	size_t i = 0;

	if (spare >= group->added[limit->tres])
		return start;
	const struct profile *profile = profile_of(limits, group, limit->tres);

	for (; i < profile->count; i++) {
		const struct change *change = &profile->v[i];

		if (spare < 0 && change->at_usec > start)
			start = change->at_usec;
		else if (spare >= 0 && change->at_usec - start >= length_usec)
			break;
		if (counts(change->hold, view, needs->job))
			spare += change->amount;
	}
	*limits->steps += 1 + i / CHANGES_PER_STEP;
	return spare < 0 ? INT64_MAX : start;
}

int64_t sch__limits_first(struct sch_limit_line *limits, const struct sch_limit_needs *needs,
			  enum sch_limit_view view, int64_t from_usec, int64_t length_usec)
{
	int64_t start = from_usec;

	for (size_t i = 0, agreed = 0; agreed < needs->count && start < INT64_MAX;
	     i = (i + 1) % needs->count) {
		int64_t gap = first_gap(limits, needs, i, view, start, length_usec);

		agreed = gap == start ? agreed + 1 : 1;
		start = gap;
	}
	return start;
}

int64_t sch__earliest_start(struct sch_start_search *search, const struct sch_start_range *range,
			    struct sch_pick *pick, uint32_t *ret_count)
{
	enum sch_limit_view view =
	    search->view->own == SCH_OWN_NONE ? SCH_LIMITS_WITHOUT_OWN_PLANS : SCH_LIMITS_WITH_ALL_PLANS;
	struct sch_start_range rest = *range;
	int64_t has_nodes = 0;

	/* Each round passes a time at which a limit is exceeded. */
	for (;;) {
		int64_t allowed =
		    sch__limits_first(search->limits, search->needs, view, rest.from_usec, rest.length_usec);

		if (allowed == has_nodes)
			return allowed;
		if (allowed > rest.from_usec)
			search->was_limited = true;
		*ret_count = 0;
		if (allowed >= rest.before_usec)
			return 0;
		rest.from_usec = allowed;
		has_nodes = sch__request_earliest(search->line, search->request, search->view, &rest,
						  search->switches_until_usec, pick, ret_count);
		if (!has_nodes || has_nodes == allowed)
			return has_nodes;
		rest.from_usec = has_nodes;
	}
}
