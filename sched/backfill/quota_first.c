/* sched/backfill/quota_first.c: see quota_first.h. */
#include "sched/backfill/quota_first.h"

#include "sched/backfill/charges.h"
#include "sched/backfill/held_limits.h"
#include "sched/backfill/kept_places.h"
#include "sched/backfill/lower_jobs.h"
#include "sched/backfill/memo.h"
#include "sched/backfill/quota_preview.h"
#include "sched/backfill/visit.h"
#include "sched/policy/homes.h"
#include "sched/state/plan.h"

/* The associations share so many looks at jobs that cannot start, and so many searches for victims that fail. */
enum { MISSES_SHARED = 2000, MISSES_EACH_MIN = 8 };
enum { SEARCHES_SHARED = 250, SEARCHES_EACH_MIN = 2, SEARCHES_MAX = 500 };
enum { CLAIMS_PER_ARRAY_MAX = 256 };

/* The place in the list of one association in one partition. */
struct cursor {
	const struct sch_part *part;
	const struct sch_job *job;
	uint64_t prefix;	  /* of the association's keys */
	struct mu_map_walk *rest; /* NULL until the first job has had its turn */
	uint32_t misses, searches;
};

/* A binary heap, with the first job of the queue on top. */
struct turns {
	struct turn {
		struct sch_rank rank; /* its tier and key */
		struct cursor *cursor;
	} * v;
	size_t count;
};

enum reclaiming { NO_SEARCH, SEARCHED_EARLIER, SEARCHES };

enum result { SERVED, MISSED, SEARCHED_IN_VAIN, INTERRUPTED };

/* One job with one kind of standing. */
struct candidate {
	struct sch_cycle *c;
	const struct sch_job *job;
	enum sch_standing_kind kind;
	const struct sch_part **part; /* in the order in which it tries them */
	uint32_t part_count;
	enum reclaiming reclaiming;
	bool had_standing;
	bool has_searched; /* as far as the job shows; a shortcut may have saved the work */
};

/* ---- one job ---- */

static bool is_worth_a_search(struct sch_cycle *c, const struct sch_queue *q, const struct sch_rights *rights,
			      const struct sch_job *job)
{
	uint32_t obstacle = sch__cycle_obstacle(c, job, q->part);

	return (!obstacle || sch__may_reclaim_obstacle(c, rights, job, q->part, obstacle)) &&
	       !sch__cycle_request(c, job, q->part)->reason;
}

static bool reclaim(struct candidate *candidate, struct sch_queue *q, const struct sch_rights *rights)
{
	if (is_worth_a_search(candidate->c, q, rights, candidate->job))
		candidate->has_searched = true;
	return candidate->reclaiming == SEARCHES && sch__reclaim(candidate->c, q, rights, candidate->job);
}

static bool try_option(struct candidate *candidate, struct sch_queue *q,
		       const struct sch_quota_option *option, bool reclaims)
{
	struct sch_cycle *c = candidate->c;
	const struct sch_job *job = candidate->job;
	struct sch_rights rights;
	size_t trial = sch__begin_trial_for(c, job, !reclaims);
	bool has_standing = sch__rights_of_kind(c, job, q->part, option, candidate->kind, &rights);

	sch__journal_rollback(&c->journal, trial);
	if (!has_standing)
		return false;
	candidate->had_standing = true;
	return reclaims ? reclaim(candidate, q, &rights) : sch__serve_if_fits(c, q, &rights, job);
}

/* Starts a task, or with RECLAIMS makes a further claim, in the first partition and type of GPU where that works. */
static bool try_each_option(struct candidate *candidate, bool reclaims)
{
	struct sch_cycle *c = candidate->c;
	struct sch_quota_option option[SCH_QUOTA_OPTIONS_MAX];

	for (uint32_t i = 0; i < candidate->part_count; i++) {
		struct sch_queue *q = sch__queue_of(c, candidate->part[i]);

		if (!sch__queue_is_open(q))
			continue;
		if (candidate->kind == SCH_IN_PLACE_OF_LOWER &&
		    !sch__has_lower_jobs(c, candidate->job, q->part))
			continue;
		size_t count = sch__quota_options(c, candidate->job, q->part, option);

		for (size_t k = 0; k < count; k++, c->steps++)
			if (try_option(candidate, q, &option[k], reclaims))
				return true;
	}
	return false;
}

/* Each task that is served may end the slice. */
static enum result serve(struct sch_cycle *c, const struct sch_job *job, enum sch_standing_kind kind,
			 enum reclaiming reclaiming)
{
	const struct sch_part *part[SCH_PARTS_PER_JOB];
	struct candidate candidate = {
	    .c = c, .job = job, .kind = kind, .part = part, .reclaiming = reclaiming};

	c->steps++;
	if (sch__rare(job)->resv_want)
		return MISSED;
	candidate.part_count = sch__partitions_by_tier(c->st, job, part);
	while (!sch__all_started(c, job) && try_each_option(&candidate, false))
		if (sch__cycle_exhausted(c))
			return INTERRUPTED;
	uint32_t claims = sch__cycle_plans(c, job).claims;

	for (; reclaiming != NO_SEARCH && candidate.had_standing && claims < sch__tasks_ready(c, job) &&
	       claims < CLAIMS_PER_ARRAY_MAX && try_each_option(&candidate, true);
	     claims++)
		if (sch__cycle_exhausted(c))
			return INTERRUPTED;
	if (claims || sch__tasks_started(c, job))
		return SERVED;
	return candidate.has_searched ? SEARCHED_IN_VAIN : MISSED;
}

/* ---- all jobs ---- */

/* It goes by the running jobs of the state, because a job with a claim may find idle nodes, too. */
static bool has_room(const struct sch_ledger *ledger, const struct sch_quota_holder *holder,
		     enum sch_standing_kind kind)
{
	const struct sch_ledger_entry *entry = sch__ledger_at(ledger, holder);

	for (uint32_t t = 0; t < ledger->tree->tres_count; t++) {
		bool is_full = ledger->homes->of[holder->index].safe_runs[t] >= entry[t].quota;

		if (kind == SCH_WITHIN_SHARE)
			is_full = holder->item[t].used >= entry[t].share;
		if (sch__has_tres(holder->names, t) && (!is_full || ledger->tree->tres[t] == SCH_TRES_NODE))
			return true;
	}
	return false;
}

/* Whether a job with LEAF may have that KIND of standing. One that uses no TRES of its leaf counts further up. */
static bool may_have_standing(const struct sch_ledger *ledger, const struct sch_quota_holder *leaf,
			      enum sch_standing_kind kind)
{
	if (kind == SCH_IN_PLACE_OF_LOWER)
		return leaf->guarantees;
	for (const struct sch_quota_holder *holder = leaf; holder->guarantees; holder = holder->parent) {
		bool counts = kind == SCH_WITHIN_PARENT_QUOTA
				  ? holder != leaf
				  : holder == leaf || holder->names & ~leaf->names;

		if (counts && has_room(ledger, holder, kind))
			return true;
	}
	return false;
}

bool sch__may_go_first(struct sch_cycle *c, const struct sch_job *job)
{
	const struct sch_quota_holder *leaf = sch__ledger_leaf(c->ledger, job);
	const struct sch_part *part[SCH_PARTS_PER_JOB];

	for (uint32_t i = sch__partitions_by_tier(c->st, job, part); i-- > 0;)
		if (sch__queue_is_open(sch__queue_of(c, part[i])) && sch__has_lower_jobs(c, job, part[i]) &&
		    sch__best_rights(c, job, part[i]).goes_first)
			return true;
	return may_have_standing(c->ledger, leaf, SCH_WITHIN_OWN_QUOTA) ||
	       may_have_standing(c->ledger, leaf, SCH_WITHIN_PARENT_QUOTA);
}

static void sift_down(struct turns *turns, size_t i)
{
	struct turn *v = turns->v, moving = v[i];

	for (size_t child; (child = 2 * i + 1) < turns->count; i = child) {
		if (child + 1 < turns->count && sch__is_ahead(&v[child + 1].rank, &v[child].rank))
			child++;
		if (!sch__is_ahead(&v[child].rank, &moving.rank))
			break;
		v[i] = v[child];
	}
	v[i] = moving;
}

/* Adds the first job in PART of each association that may have that KIND of standing. */
static void add_cursors(struct sch_cycle *c, const struct sch_part *part, enum sch_standing_kind kind,
			struct sch_list *cursors)
{
	uint8_t key[SCH_QUOTA_QUEUE_KEY] = {0};
	size_t prefix = SCH_QUOTA_KEY_ASSOC;

	for (const struct sch_job *job; (job = sch__quota_next_queued(&part->by_assoc, key, prefix));
	     c->steps++, c->setup++) {
		bool takes_part = may_have_standing(c->ledger, sch__ledger_leaf(c->ledger, job), kind);
		struct cursor cursor = {part, job, .prefix = mu_get_be64(key)};

		if (takes_part)
			sch__list_add(c, cursors, mu_arena_dup(c->arena, &cursor, sizeof cursor));
		prefix = takes_part ? SCH_QUOTA_KEY_ASSOC : SCH_QUOTA_KEY_ACCOUNT;
	}
}

static struct turn turn_of(struct cursor *cursor)
{
	return (struct turn){{.key = cursor->job->queue_key, .tier = sch__tier(cursor->part)}, cursor};
}

static struct turns first_turns(struct sch_cycle *c, enum sch_standing_kind kind)
{
	struct sch_list cursors = {0};

	for (const struct sch_queue *q = c->queue; q < c->queue + c->queue_count; q++)
		if (sch__queue_is_open(q))
			add_cursors(c, q->part, kind, &cursors);
	struct turns turns = {mu_arena_reserve(c->arena, (cursors.count + 1) * sizeof(struct turn)),
			      cursors.count};

	for (size_t i = 0; i < turns.count; i++)
		turns.v[i] = turn_of(cursors.v[i]);
	for (size_t i = turns.count / 2; i-- > 0;)
		sift_down(&turns, i);
	return turns;
}

/* A job has one turn, in the first of its partitions that is open. */
static bool has_turn_in(const struct sch_cycle *c, const struct sch_job *job, const struct sch_part *part)
{
	const struct sch_part *own[SCH_PARTS_PER_JOB];
	uint32_t count = sch__partitions_by_tier(c->st, job, own), first = 0;

	while (first + 1 < count && !sch__queue_is_open(sch__queue_of(c, own[first])))
		first++;
	return own[first] == part;
}

/* False if the association has no further job in its partition. */
static bool advance(struct sch_cycle *c, struct cursor *cursor)
{
	uint64_t prefix = 0;

	if (!cursor->rest) {
		cursor->rest = mu_arena_reserve(c->arena, sizeof(*cursor->rest));
		mu_map_walk_from_u64(cursor->rest, &cursor->part->by_assoc, cursor->prefix);
		mu_map_walk_next_u64(cursor->rest, &prefix);
	}
	cursor->job = mu_map_walk_next_u64(cursor->rest, &prefix);
	sch__prefetch_shape(cursor->job);
	return cursor->job && prefix == cursor->prefix;
}

static size_t part_of(size_t shared, size_t among, size_t least)
{
	return among && shared / among > least ? shared / among : least;
}

/* Serves the job of TURN, and moves the cursor of the round. */
static enum result take_turn(struct sch_cycle *c, const struct turn *turn, enum sch_standing_kind kind,
			     bool may_reclaim)
{
	struct sch_quota_cursor *at = &c->quota_cursor;
	const struct sch_job *job = turn->cursor->job;

	if (!has_turn_in(c, job, turn->cursor->part))
		return MISSED;
	bool is_passed = kind == at->kind ? sch__is_ahead(&turn->rank, &at->next) : kind < at->kind;
	bool is_new = job->reason == REASON_None && job->eligible_usec > at->begun_usec;
	enum reclaiming reclaiming = is_passed && !is_new ? SEARCHED_EARLIER : SEARCHES;
	uint64_t budgeted = c->steps - c->setup;
	size_t bytes = c->decision.bytes;
	enum result result = serve(c, job, kind, may_reclaim ? reclaiming : NO_SEARCH);

	if (is_passed) {
		if (c->decision.bytes == bytes) /* Every slice of the round does that again. */
			c->setup = c->steps - budgeted;
		return sch__cycle_is_abandoned(c) ? INTERRUPTED : result;
	}
	at->kind = kind;
	at->next = turn->rank;
	if (result != INTERRUPTED)
		at->next.key++;
	return sch__cycle_exhausted(c) ? INTERRUPTED : result;
}

/* The jobs that are left in KEPT take their turns, too. False if the slice has ended first. */
static bool serve_in_queue_order(struct sch_cycle *c, enum sch_standing_kind kind,
				 struct sch_kept_places *kept)
{
	struct turns turns = first_turns(c, kind);
	size_t misses_each = part_of(MISSES_SHARED, turns.count, MISSES_EACH_MIN);
	size_t searches_each = part_of(SEARCHES_SHARED, turns.count, SEARCHES_EACH_MIN), searches = 0;

	while (turns.count) {
		struct turn *next = &turns.v[0];
		struct cursor *cursor = next->cursor;

		sch__keep_places(c, kept, next->rank.key);
		enum result result =
		    take_turn(c, next, kind, cursor->searches < searches_each && searches < SEARCHES_MAX);

		if (result == INTERRUPTED)
			return false;
		if (result != SERVED)
			cursor->misses++;
		if (result == SEARCHED_IN_VAIN) {
			cursor->searches++;
			searches++;
		}
		if (cursor->misses < misses_each && advance(c, cursor))
			*next = turn_of(cursor);
		else
			*next = turns.v[--turns.count];
		sift_down(&turns, 0);
	}
	sch__keep_places(c, kept, UINT64_MAX);
	return true;
}

static bool is_possible(const struct sch_cycle *c, enum sch_standing_kind kind)
{
	if (kind == SCH_WITHIN_PARENT_QUOTA)
		return c->ledger->tree->is_nested;
	if (kind == SCH_IN_PLACE_OF_LOWER)
		return c->st->config.preempt_by != SCH_BY_NOTHING;
	return kind != SCH_WITHIN_SHARE || c->ledger->has_shares;
}

/* ---- from slice to slice ---- */

enum { WORD_KIND, WORD_TIER, WORD_KEY, WORD_BEGUN_USEC, WORD_BASIS };

void sch__write_quota_cursor(const struct sch_cycle *c, Mu__Decided *decision)
{
	uint64_t *word = decision->seen + decision->n_seen;

	word[WORD_KIND] = c->quota_cursor.kind;
	word[WORD_TIER] = c->quota_cursor.next.tier;
	word[WORD_KEY] = c->quota_cursor.next.key;
	word[WORD_BEGUN_USEC] = (uint64_t)c->quota_cursor.begun_usec;
	word[WORD_BASIS] = decision->basis;
	decision->n_seen += SCH_QUOTA_CURSOR_WORDS;
}

static struct sch_quota_cursor read_cursor(const struct sch_cycle *c)
{
	const Mu__ClusterRow *cluster = c->st->cluster;
	struct sch_quota_cursor new_round = {.next.tier = UINT32_MAX, .begun_usec = c->now_usec};

	if (cluster->n_seen != c->queue_count + SCH_QUOTA_CURSOR_WORDS)
		return new_round;
	const uint64_t *word = cluster->seen + c->queue_count;
	bool has_changes = cluster->entries != word[WORD_BASIS] + 1 || c->decision.bytes;

	if (!word[WORD_BEGUN_USEC] || (word[WORD_KIND] >= SCH_BEYOND_QUOTA && has_changes))
		return new_round;
	return (struct sch_quota_cursor){(enum sch_standing_kind)word[WORD_KIND],
					 {.key = word[WORD_KEY], .tier = (uint32_t)word[WORD_TIER]},
					 (int64_t)word[WORD_BEGUN_USEC]};
}

bool sch__serve_within_quotas(struct sch_cycle *c, bool has_news)
{
	MU_CLEANUP(sch__kept_places_done) struct sch_kept_places kept;

	sch__kept_places_init(c, &kept);
	c->setup = c->steps;
	if (!has_news && !kept.jobs.count)
		return true;
	c->quota_cursor = read_cursor(c);
	/* Stops and lost nodes change what accounts have borrowed. */
	if (c->decision.stops.count || c->decision.lost.count || sch__cycle_is_full(c))
		return false;
	if (c->quota_cursor.kind == SCH_BEYOND_QUOTA) {
		sch__keep_places(c, &kept, UINT64_MAX);
		return true;
	}
	for (enum sch_standing_kind kind = SCH_WITHIN_OWN_QUOTA; kind < SCH_BEYOND_QUOTA; kind++)
		if (is_possible(c, kind) && !serve_in_queue_order(c, kind, &kept))
			return false;
	if (c->decision.preemptions.count) {
		c->quota_cursor = (struct sch_quota_cursor){0};
		return false;
	}
	c->quota_cursor.kind = SCH_BEYOND_QUOTA;
	return true;
}
