/* sched/backfill/quota_first.c: see quota_first.h. */
#include "sched/backfill/quota_first.h"

#include "sched/backfill/changes.h"
#include "sched/backfill/charges.h"
#include "sched/backfill/kept_places.h"
#include "sched/backfill/lower_jobs.h"
#include "sched/backfill/quota_order.h"
#include "sched/backfill/quota_preview.h"
#include "sched/backfill/visit.h"
#include "sched/backfill/witness.h"
#include "sched/policy/homes.h"
#include "sched/state/precedence.h"
#include "sched/state/resv_index.h"

enum { CLAIMS_PER_ARRAY_MAX = 256 };

enum result { SERVED, MISSED, INTERRUPTED };
enum action { START, RECLAIM, FORESEE };

/* One job with one kind of standing. */
struct candidate {
	struct sch_cycle *c;
	const struct sch_job *job;
	enum sch_standing_kind kind;
	const struct sch_part *part[SCH_PARTS_PER_JOB]; /* in the order in which it tries them */
	uint32_t part_count;
	bool had_standing;
	enum sch_prospect prospect; /* of FORESEE: the one that says least about other jobs */
};

/* ---- one job ---- */

static void candidate_init(struct sch_cycle *c, const struct sch_job *job, enum sch_standing_kind kind,
			   struct candidate *ret)
{
	*ret = (struct candidate){c, job, kind, .prospect = SCH_LACKS_ROOM};
	ret->part_count = sch__partitions_by_tier(c->st, job, ret->part);
}

static bool foresee_with(struct candidate *candidate, struct sch_queue *q, const struct sch_rights *rights)
{
	enum sch_prospect prospect = sch__foresee_service(candidate->c, q, rights, candidate->job);

	if (prospect == SCH_MAY_START || prospect > candidate->prospect)
		candidate->prospect = prospect;
	return prospect == SCH_MAY_START;
}

/* A job that is too large for the quota that covers a witness may stand under a higher account, with more homes. */
static bool foresee_further_up(struct candidate *candidate, struct sch_queue *q,
			       const struct sch_quota_option *option, struct sch_job_standing standing)
{
	if (standing.kind != SCH_WITHIN_PARENT_QUOTA)
		return false;
	while ((standing.holder = standing.holder->parent)->guarantees) {
		struct sch_rights rights = sch__quota_rights(standing, option);

		if ((standing.holder->names & option->load.uses) && foresee_with(candidate, q, &rights))
			return true;
	}
	return false;
}

static bool try_option(struct candidate *candidate, struct sch_queue *q,
		       const struct sch_quota_option *option, enum action action)
{
	struct sch_cycle *c = candidate->c;
	const struct sch_job *job = candidate->job;
	struct sch_rights rights;
	size_t trial = sch__begin_trial_for(c, job, action == START);
	bool has_standing = sch__rights_of_kind(c, job, q->part, option, candidate->kind, &rights);

	sch__journal_rollback(&c->journal, trial);
	if (!has_standing)
		return false;
	candidate->had_standing = true;
	if (action == START)
		return sch__serve_if_fits(c, q, &rights, job);
	if (action == RECLAIM)
		return sch__reclaim(c, q, &rights, job);
	return foresee_with(candidate, q, &rights) ||
	       foresee_further_up(candidate, q, option, rights.standing);
}

/* Takes ACTION in the first partition and with the first type of GPU where that works. */
static bool try_each_option(struct candidate *candidate, enum action action)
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
			if (try_option(candidate, q, &option[k], action))
				return true;
	}
	return false;
}

/* Unlike a start or a preemption, a claim can be dropped and made again. If the slice ended for that, the next one might do the same. */
static bool ends_slice(const struct sch_cycle *c)
{
	bool has_progress = c->decision.starts.count || c->decision.preemptions.count;

	return has_progress ? sch__cycle_exhausted(c) : sch__cycle_is_full(c);
}

/* Each task that is served may end the slice. */
static enum result serve(struct sch_cycle *c, const struct sch_job *job, enum sch_standing_kind kind)
{
	struct candidate candidate;

	candidate_init(c, job, kind, &candidate);
	while (!sch__all_started(c, job) && try_each_option(&candidate, START))
		if (ends_slice(c))
			return INTERRUPTED;
	uint32_t claims = sch__cycle_plans(c, job).claims;

	for (; candidate.had_standing && claims < sch__tasks_ready(c, job) && claims < CLAIMS_PER_ARRAY_MAX &&
	       try_each_option(&candidate, RECLAIM);
	     claims++)
		if (ends_slice(c))
			return INTERRUPTED;
	return claims || sch__tasks_started(c, job) ? SERVED : MISSED;
}

static enum sch_prospect foresee(struct sch_cycle *c, const struct sch_job *witness,
				 enum sch_standing_kind kind)
{
	struct candidate candidate;

	candidate_init(c, witness, kind, &candidate);
	try_each_option(&candidate, FORESEE);
	return candidate.prospect;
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
		if (sch__queue_is_open(sch__queue_of(c, part[i])) && sch__has_lower_jobs(c, job, part[i]))
			return true;
	if (c->ledger->has_shares && may_have_standing(c->ledger, leaf, SCH_WITHIN_SHARE))
		return true;
	return may_have_standing(c->ledger, leaf, SCH_WITHIN_OWN_QUOTA) ||
	       may_have_standing(c->ledger, leaf, SCH_WITHIN_PARENT_QUOTA);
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

/* Over all queues, for one kind of standing. */
struct round {
	struct sch_cycle *c;
	enum sch_standing_kind kind;
	struct sch_class_walk *walk;   /* by queue */
	uint64_t version;	       /* changes when the classes wake */
	size_t replicas_served;	       /* of sch__missing_replicas */
	struct mu_bits with_new_jobs;  /* leaves, by index */
	const struct mu_bits *changed; /* likewise; NULL: all may have */
};

/* A new job can change who waits for its own account's homes. Any account may gain by what the slice frees. */
static bool is_awake(const struct round *round, const struct sch_quota_holder *leaf)
{
	const struct sch_cycle *c = round->c;

	if (mu_bits_test(&round->with_new_jobs, leaf->index))
		return true;
	if (c->settled)
		return false;
	return !round->changed || c->freed.limits || c->decision.preemptions.count ||
	       mu_bits_test(round->changed, leaf->index);
}

/* Whether the head of WALK, and so its whole class, can have the standing of ROUND in Q. Most classes fail by their keys, so
 * that their jobs need not be fetched from memory. */
static bool takes_part(const struct round *round, const struct sch_queue *q,
		       const struct sch_class_walk *walk)
{
	struct sch_cycle *c = round->c;
	const struct sch_job *job = walk->head;
	const struct sch_quota_holder *leaf =
	    sch__assoc_leaf(c->ledger, walk->turn ? walk->turn->class->key.assoc : job->assoc);

	if (!is_awake(round, leaf) || !may_have_standing(c->ledger, leaf, round->kind))
		return false;
	if (round->kind == SCH_IN_PLACE_OF_LOWER && job->shape->part_count == 1 &&
	    !sch__has_lower_jobs(c, job, q->part))
		return false;
	return !sch__rare(job)->resv_want && has_turn_in(c, job, q->part);
}

static bool family_gets_nothing(const struct round *round, const struct sch_queue *q,
				const struct sch_class_turn *turn)
{
	struct sch_cycle *c = round->c;

	/* The owners of other classes may have other magnetic reservations. */
	if (sch__resv_index(c->st)->has_active_magnetic)
		return false;
	struct sch_job witness = sch__witness(c, q, turn, SCH_LEAST_OF_FAMILY);
	struct sch_family_room *room = sch__family_room(c, q, &witness, round->kind, round->version);

	if (room->is_lacking || room->tried_version == sch__decision_version(c))
		return room->is_lacking;
	enum sch_prospect prospect = foresee(c, &witness, round->kind);

	room->is_lacking = prospect == SCH_LACKS_ROOM;
	if (prospect == SCH_MAY_START)
		room->tried_version = sch__decision_version(c);
	return room->is_lacking || prospect == SCH_BARRED;
}

static bool is_refused(const struct round *round, const struct sch_queue *q, struct sch_class_turn *turn)
{
	struct sch_cycle *c = round->c;

	if (!sch__takes_shortcuts(c->st) || sch__cycle_plans(c, turn->job).claims)
		return false;
	if (turn->depends_on_nodes && !sch__refusal_has_lapsed(c, turn) && turn->version == round->version)
		return true;
	turn->depends_on_nodes = false;
	if (!sch__is_time_to_judge(turn))
		return false;
	if (family_gets_nothing(round, q, turn))
		return true;
	if (turn->class->jobs.count == 1)
		return false;
	struct sch_job witness = sch__witness(c, q, turn, SCH_LEAST_OF_CLASS);
	enum sch_prospect prospect = foresee(c, &witness, round->kind);

	if (!sch__rules_out_class(turn, prospect))
		return false;
	sch__note_refusal(c, turn, prospect);
	turn->version = round->version;
	return true;
}

/* A job with a claim may find idle nodes in its place, whatever its class finds. */
static void round_open(struct round *round)
{
	struct sch_cycle *c = round->c;

	round->walk = mu_arena_alloc(c->arena, (c->queue_count + 1) * sizeof(*round->walk));
	for (size_t i = 0; i < c->new_classes.count; i++)
		mu_bits_set(&round->with_new_jobs, sch__ledger_leaf(c->ledger, c->new_classes.v[i])->index);
	for (uint32_t i = 0; i < c->queue_count; i++) {
		const struct sch_part *part = c->queue[i].part;

		if (!sch__queue_is_open(&c->queue[i]))
			continue;
		for (size_t k = 0; k < c->charges.count; k++) {
			const struct sch_charge *charge = c->charges.v[k];

			if (charge->claim && mu_map_get_u64(&part->class_of_job, charge->job->id) &&
			    sch__job(c->st, charge->job->id) == charge->job)
				sch__walk_stop_at(&round->walk[i], charge->job,
						  sch__queue_key_in(c->st, charge->job, part));
		}
		sch__walk_open(&round->walk[i], part, 0, c->arena);
	}
}

static void round_done(struct round *round)
{
	for (uint32_t i = 0; i < round->c->queue_count; i++)
		sch__walk_done(&round->walk[i]);
	mu_bits_free(&round->with_new_jobs);
}

static struct sch_rank rank_of_head(const struct round *round, uint32_t queue)
{
	return (struct sch_rank){.key = round->walk[queue].head_key, .tier = round->c->queue[queue].tier};
}

/* UINT32_MAX if no job is left. */
static uint32_t next_queue(const struct round *round)
{
	uint32_t best = UINT32_MAX;
	struct sch_rank best_rank = {0};

	for (uint32_t i = 0; i < round->c->queue_count; i++) {
		struct sch_rank rank = rank_of_head(round, i);

		if (!round->walk[i].head || (best != UINT32_MAX && !sch__is_ahead(&rank, &best_rank)))
			continue;
		best = i;
		best_rank = rank;
	}
	return best;
}

static void wake_behind(struct round *round, struct sch_rank rank)
{
	round->version++;
	for (uint32_t i = 0; i < round->c->queue_count; i++) {
		uint32_t tier = round->c->queue[i].tier;

		if (round->walk[i].part && tier <= rank.tier)
			sch__walk_wake(&round->walk[i], tier == rank.tier ? rank.key + 1 : 0, true);
	}
}

/* False if the slice has ended. */
static bool take_turn(struct round *round, uint32_t queue)
{
	struct sch_cycle *c = round->c;
	const struct sch_queue *q = &c->queue[queue];
	struct sch_class_walk *walk = &round->walk[queue];
	struct sch_rank rank = rank_of_head(round, queue);
	uint64_t budgeted = c->steps++ - c->setup, freed = c->freed.limits;
	size_t bytes = c->decision.bytes;
	bool was_settled = c->settled;

	if (!takes_part(round, q, walk)) {
		sch__walk_skip_class(walk);
	} else if (walk->turn && is_refused(round, q, walk->turn)) {
		sch__walk_pass_refused(walk);
	} else {
		enum result result = serve(c, walk->head, round->kind);

		if (result == INTERRUPTED)
			return false;
		if (walk->turn)
			walk->turn->vain_visits =
			    result == SERVED ? SCH_JUST_SERVED : walk->turn->vain_visits + 1;
		sch__walk_advance(walk);
	}
	if (c->decision.bytes == bytes) /* The next slice would do that again. */
		c->setup = c->steps - budgeted;
	if (c->freed.limits != freed || c->settled != was_settled)
		wake_behind(round, rank);
	return true;
}

/* Serves the missing replicas that come before a job of rank NEXT. False if the slice has ended. */
static bool serve_missing_replicas(struct round *round, struct sch_rank next)
{
	struct sch_cycle *c = round->c;

	if (round->kind != SCH_WITHIN_OWN_QUOTA || !c->st->services.count)
		return true;
	for (const struct sch_list *list = sch__missing_replicas(c); round->replicas_served < list->count;
	     round->replicas_served++) {
		const struct sch_missing_replica *missing = list->v[round->replicas_served];
		uint64_t budgeted = c->steps - c->setup, freed = c->freed.limits;
		size_t bytes = c->decision.bytes;

		if (sch__is_ahead(&next, &missing->rank))
			break;
		if (!may_have_standing(c->ledger, sch__ledger_leaf(c->ledger, missing->job), round->kind))
			continue;
		if (serve(c, missing->job, round->kind) == INTERRUPTED)
			return false;
		if (c->decision.bytes == bytes) /* The next slice would do that again. */
			c->setup = c->steps - budgeted;
		if (c->freed.limits != freed)
			wake_behind(round, missing->rank);
	}
	return true;
}

/* The jobs that are left in KEPT take their turns, too. False if the slice has ended first. */
static bool serve_in_queue_order(struct sch_cycle *c, enum sch_standing_kind kind,
				 const struct mu_bits *changed_leaves, struct sch_kept_places *kept)
{
	MU_CLEANUP(round_done) struct round round = {.c = c, .kind = kind, .changed = changed_leaves};

	round_open(&round);
	for (uint32_t queue; (queue = next_queue(&round)) != UINT32_MAX;) {
		if (!serve_missing_replicas(&round, rank_of_head(&round, queue)))
			return false;
		queue = next_queue(&round); /* A class may have woken. */
		sch__keep_places(c, kept, round.walk[queue].head_key);
		if (!take_turn(&round, queue))
			return false;
	}
	if (!serve_missing_replicas(&round, (struct sch_rank){.key = UINT64_MAX}))
		return false;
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

bool sch__serve_within_quotas(struct sch_cycle *c, bool has_news)
{
	MU_CLEANUP(sch__kept_places_done) struct sch_kept_places kept;
	MU_CLEANUP(mu_bits_free) struct mu_bits leaves = {0};

	sch__kept_places_init(c, &kept);
	c->setup = c->steps;
	if (!has_news) {
		sch__keep_places(c, &kept, UINT64_MAX);
		return true;
	}
	/* Stops and lost nodes change what accounts have borrowed. */
	if (c->decision.stops.count || c->decision.lost.count || sch__cycle_is_full(c))
		return false;
	const struct mu_bits *changed = sch__find_changed_leaves(c, &leaves) ? &leaves : NULL;

	for (enum sch_standing_kind kind = SCH_WITHIN_OWN_QUOTA; kind < SCH_BEYOND_QUOTA; kind++)
		if (is_possible(c, kind) && !serve_in_queue_order(c, kind, changed, &kept))
			return false;
	return !c->decision.preemptions.count;
}
