/* sched/backfill/quota_first.c: see quota_first.h. */
#include "sched/backfill/quota_first.h"

#include "sched/backfill/charges.h"
#include "sched/backfill/memo.h"
#include "sched/backfill/quota_order.h"
#include "sched/backfill/visit.h"
#include "sched/state/plan.h"
#include "sched/state/queue.h"

/* The associations share so many looks at jobs that cannot start, and so many searches for victims that fail. */
enum { MISSES_SHARED = 2000, MISSES_EACH_MIN = 8 };
enum { SEARCHES_SHARED = 250, SEARCHES_EACH_MIN = 2, SEARCHES_MAX = 500 };
enum { CLAIMS_PER_ARRAY_MAX = 256 };

/* The place in the list of one association. */
struct cursor {
	const struct sch_job *job;
	uint8_t key[SCH_QUOTA_QUEUE_KEY];
	uint32_t misses, searches;
};

enum result { SERVED, MISSED, SEARCHED_IN_VAIN };

/* One job with one kind of standing. */
struct candidate {
	struct sch_cycle *c;
	const struct sch_job *job;
	enum sch_standing_kind kind;
	const struct sch_part *part[SCH_PARTS_PER_JOB]; /* in the order in which it tries them */
	uint32_t part_count;
	bool had_standing;
	bool has_searched; /* as far as the job shows; a shortcut may have saved the work */
};

/* ---- one job ---- */

uint32_t sch__partitions_by_tier(const struct sch_state *st, const struct sch_job *job,
				 const struct sch_part *ret[SCH_PARTS_PER_JOB])
{
	uint32_t count = 0;

	for (uint32_t i = 0; i < job->shape->part_count; i++) {
		const struct sch_part *part = sch__part(st, job->shape->part[i]->text);
		uint32_t at = count;

		if (!part)
			continue;
		for (; at > 0 && sch__tier(ret[at - 1]) < sch__tier(part); at--)
			ret[at] = ret[at - 1];
		ret[at] = part;
		count++;
	}
	return count;
}

static bool lacks_only_room(struct sch_cycle *c, const struct sch_queue *q, const struct sch_job *job)
{
	return sch__queue_is_open(q) && !sch__cycle_obstacle(c, job, q->part) &&
	       !sch__cycle_request(c, job, q->part)->reason;
}

/* Starts a task, or with RECLAIMS makes a further claim, in the first partition and type of GPU where that works. */
static bool try_each_option(struct candidate *candidate, bool reclaims)
{
	struct sch_cycle *c = candidate->c;
	struct sch_quota_option option[SCH_QUOTA_OPTIONS_MAX];

	for (uint32_t i = 0; i < candidate->part_count; i++) {
		struct sch_queue *q = sch__queue_of(c, candidate->part[i]);
		size_t count = sch__ledger_options(c->ledger, candidate->job, q->part, option);

		for (size_t k = 0; k < count; k++, c->steps++) {
			size_t trial = sch__begin_trial_for(c, candidate->job, !reclaims);
			struct sch_rights rights =
			    sch__job_rights(c->st, c->ledger, candidate->job, q->part, &option[k]);

			sch__journal_rollback(&c->journal, trial);
			if (rights.standing.kind != candidate->kind)
				continue;
			candidate->had_standing = true;
			int64_t end = c->now_usec + sch__length(sch__job_limit_in(candidate->job, q->part));

			if (reclaims &&
			    sch__delays_quota_waiter(c, candidate->job, q->part, &option[k].load, end))
				continue;
			if (reclaims && lacks_only_room(c, q, candidate->job))
				candidate->has_searched = true;
			if (reclaims ? sch__reclaim(c, q, &rights, candidate->job)
				     : sch__start_if_fits(c, q, &rights, candidate->job))
				return true;
		}
	}
	return false;
}

static bool is_used_up(const struct sch_cycle *c)
{
	return c->decision.bytes && sch__cycle_exhausted(c);
}

static enum result serve(struct sch_cycle *c, const struct sch_job *job, enum sch_standing_kind kind,
			 bool may_reclaim)
{
	struct candidate candidate = {.c = c, .job = job, .kind = kind};

	if (sch__rare(job)->resv_want)
		return MISSED;
	candidate.part_count = sch__partitions_by_tier(c->st, job, candidate.part);
	while (!sch__all_started(c, job) && !is_used_up(c) && try_each_option(&candidate, false))
		;
	uint32_t claims = sch__cycle_plans(c, job).claims;

	while (may_reclaim && candidate.had_standing && claims < sch__tasks_ready(c, job) &&
	       claims < CLAIMS_PER_ARRAY_MAX && !is_used_up(c) && try_each_option(&candidate, true))
		claims++;
	if (claims || sch__tasks_started(c, job))
		return SERVED;
	return candidate.has_searched ? SEARCHED_IN_VAIN : MISSED;
}

struct sch_preview sch__preview_within_quota(struct sch_cycle *c, const struct sch_job *job,
					     const struct sch_part *part)
{
	struct sch_quota_option option[SCH_QUOTA_OPTIONS_MAX];
	size_t count = sch__ledger_options(c->ledger, job, part, option);
	struct sch_preview preview = {0};

	for (size_t k = 0; k < count && !preview.start_usec; k++) {
		struct sch_rights rights = sch__job_rights(c->st, c->ledger, job, part, &option[k]);

		if (rights.goes_first)
			preview = sch__preview_start(c, sch__queue_of(c, part), &rights, job);
	}
	return preview;
}

/* ---- all jobs ---- */

/* It goes by the running jobs of the state, because a job with a claim may find idle nodes, too. */
static bool has_room(const struct sch_ledger *ledger, const struct sch_quota_holder *holder,
		     enum sch_standing_kind kind)
{
	const struct sch_ledger_entry *entry = sch__ledger_at(ledger, holder);

	for (uint32_t t = 0; t < ledger->tree->tres_count; t++) {
		int64_t used = kind == SCH_IN_PLACE_OF_OWN ? holder->item[t].pinned : holder->item[t].used;

		if (sch__has_tres(holder->names, t) &&
		    used < (kind == SCH_WITHIN_SHARE ? entry[t].share : entry[t].quota))
			return true;
	}
	return false;
}

/* Whether a job with HOME may have that KIND of standing. One that uses no TRES of its home counts further up. */
static bool may_have_standing(const struct sch_ledger *ledger, const struct sch_quota_holder *home,
			      enum sch_standing_kind kind)
{
	for (const struct sch_quota_holder *holder = home; holder->guarantees; holder = holder->parent) {
		bool counts = kind == SCH_WITHIN_PARENT_QUOTA
				  ? holder != home
				  : holder == home || holder->names & ~home->names;

		if (counts && has_room(ledger, holder, kind))
			return true;
	}
	return false;
}

bool sch__may_go_first(const struct sch_cycle *c, const struct sch_job *job)
{
	const struct sch_quota_holder *home = sch__ledger_home(c->ledger, job);

	return may_have_standing(c->ledger, home, SCH_WITHIN_OWN_QUOTA) ||
	       may_have_standing(c->ledger, home, SCH_WITHIN_PARENT_QUOTA) ||
	       (sch__refuses_to_borrow(c->st, job) &&
		may_have_standing(c->ledger, home, SCH_IN_PLACE_OF_OWN));
}

/* Adds to NEXT, by its queue key, the first job in JOBS of each association that may have that KIND of standing. */
static void open_cursors(struct sch_cycle *c, const struct mu_map *jobs, enum sch_standing_kind kind,
			 struct mu_map *next)
{
	struct cursor cursor = {0};

	for (size_t prefix = SCH_QUOTA_KEY_ASSOC;
	     (cursor.job = sch__quota_next_queued(jobs, cursor.key, prefix)); c->steps++) {
		bool takes_part = may_have_standing(c->ledger, sch__ledger_home(c->ledger, cursor.job), kind);

		if (takes_part)
			mu_map_put_u64(next, cursor.job->queue_key,
				       mu_arena_dup(c->arena, &cursor, sizeof cursor));
		prefix = takes_part ? SCH_QUOTA_KEY_ASSOC : SCH_QUOTA_KEY_ACCOUNT;
	}
}

static size_t part_of(size_t shared, size_t among, size_t least)
{
	return among && shared / among > least ? shared / among : least;
}

static void serve_in_queue_order(struct sch_cycle *c, const struct mu_map *jobs, enum sch_standing_kind kind)
{
	MU_CLEANUP(mu_map_clear) struct mu_map next = {0};
	uint64_t key = 0;

	open_cursors(c, jobs, kind, &next);
	size_t misses_each = part_of(MISSES_SHARED, next.count, MISSES_EACH_MIN);
	size_t searches_each = part_of(SEARCHES_SHARED, next.count, SEARCHES_EACH_MIN), searches = 0;

	for (struct cursor *cursor; !is_used_up(c) && (cursor = mu_map_next_u64(&next, key, &key));) {
		uint32_t assoc = cursor->job->assoc;
		bool may_reclaim = cursor->searches < searches_each && searches < SEARCHES_MAX;
		enum result result = serve(c, cursor->job, kind, may_reclaim);

		if (result != SERVED)
			cursor->misses++;
		if (result == SEARCHED_IN_VAIN) {
			cursor->searches++;
			searches++;
		}
		mu_map_del_u64(&next, key);
		cursor->job = sch__quota_next_queued(jobs, cursor->key, SCH_QUOTA_QUEUE_KEY);
		if (cursor->job && cursor->job->assoc == assoc && cursor->misses < misses_each)
			mu_map_put_u64(&next, cursor->job->queue_key, cursor);
	}
}

bool sch__serve_within_quotas(struct sch_cycle *c)
{
	const struct sch_quota_tree *tree = c->ledger->tree;
	const Mu__Config *config = sch__conf(c->st);
	bool refuses_by_default = config->has_job_requeue && !config->job_requeue;

	if (c->decision.stops.count || c->decision.lost.count) /* Those change what accounts have borrowed. */
		return false;
	serve_in_queue_order(c, &tree->queued, SCH_WITHIN_OWN_QUOTA);
	if (tree->is_nested)
		serve_in_queue_order(c, &tree->queued, SCH_WITHIN_PARENT_QUOTA);
	serve_in_queue_order(c, refuses_by_default ? &tree->queued : &tree->queued_pinned,
			     SCH_IN_PLACE_OF_OWN);
	if (c->ledger->has_shares)
		serve_in_queue_order(c, &tree->queued, SCH_WITHIN_SHARE);
	return !is_used_up(c) && !c->decision.preemptions.count;
}
