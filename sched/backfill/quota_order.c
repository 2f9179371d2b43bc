/* sched/backfill/quota_order.c: see quota_order.h. */
#include "sched/backfill/quota_order.h"

#include <stdlib.h>

#include "sched/backfill/charges.h"
#include "sched/backfill/memo.h"
#include "sched/state/het_lookup.h"
#include "sched/state/plan.h"
#include "sched/state/queue.h"

enum { LOOKS_PER_ASSOC = 32, HOLDINGS_PER_STEP = 16 };

/* The first job of a leaf that would be within its quota if no other ran. */
struct waiter {
	bool is_known;
	const struct sch_job *job;
	struct sch_quota_load load;
	int64_t room_usec;	     /* when the quota has room for it; 0: now, or at no real time */
	int64_t spare[SCH_TRES_MAX]; /* what is left beside it then */
};

struct release {
	int64_t at_usec;
	const struct sch_quota_load *load;
};

/* Makes JOB the waiter if nothing but room keeps it from starting. */
static bool try_as_waiter(struct sch_cycle *c, const struct sch_quota_holder *leaf, const struct sch_job *job,
			  struct waiter *waiter)
{
	const struct sch_part *part = sch__first_part(c->st, job);
	struct sch_quota_option option[SCH_QUOTA_OPTIONS_MAX];

	if (!part || !sch__queue_is_open(sch__queue_of(c, part)) || sch__rare(job)->resv_want ||
	    sch__cycle_plans(c, job).claims >= sch__tasks_ready(c, job))
		return false;
	sch__ledger_options(c->ledger, job, part, option);
	if (option->load.leaf != leaf || !sch__ledger_fits_idle(c->ledger, leaf, &option->load))
		return false;
	uint32_t obstacle = sch__cycle_obstacle(c, job, part);

	if ((obstacle && !sch__is_quota_reason(obstacle)) || sch__cycle_request(c, job, part)->reason)
		return false;
	waiter->job = job;
	waiter->load = option->load;
	return true;
}

/* Looks at the first jobs of each association of ACCOUNT, and of the accounts below it that have no quota. */
// NOLINTNEXTLINE(misc-no-recursion): SCH_TREE_DEPTH_MAX bounds the depth
static void find_waiter(struct sch_cycle *c, const struct sch_quota_holder *leaf,
			const struct sch_assoc *account, struct waiter *waiter)
{
	const struct sch_quota_tree *tree = c->ledger->tree;
	uint8_t key[SCH_QUOTA_QUEUE_KEY] = {0};
	uint32_t looks = 0;

	mu_put_be32(key, account->row->id);
	for (const struct sch_job *job = sch__quota_next_queued(&tree->queued, key, SCH_QUOTA_KEY_ASSOC);
	     job && mu_get_be32(key) == account->row->id; c->steps++) {
		uint32_t assoc = job->assoc;
		bool is_last = ++looks == LOOKS_PER_ASSOC ||
			       (waiter->job && waiter->job->queue_key < job->queue_key) ||
			       try_as_waiter(c, leaf, job, waiter);

		job = sch__quota_next_queued(&tree->queued, key,
					     is_last ? SCH_QUOTA_KEY_ASSOC : SCH_QUOTA_QUEUE_KEY);
		if (job && job->assoc != assoc)
			looks = 0;
	}
	/* Users come first among the children. */
	for (uint32_t i = account->child_count; i-- > 0 && !account->child[i]->row->user;)
		if (sch__quota_home(tree, account->child[i]) == leaf)
			find_waiter(c, leaf, account->child[i], waiter);
}

static int by_time(const void *a, const void *b)
{
	const struct release *x = a, *y = b;

	if (x->at_usec == y->at_usec) /* They are released together. */
		return 0;
	return x->at_usec < y->at_usec ? -1 : 1;
}

/* When the starts and claims of LEAF end, in order. */
static size_t list_charges(struct sch_cycle *c, const struct sch_quota_holder *leaf, struct release **ret)
{
	struct release *release = mu_arena_reserve(c->arena, (c->charges.count + 1) * sizeof(*release));
	size_t count = 0;

	for (size_t i = 0; i < c->charges.count; i++) {
		const struct sch_charge *charge = c->charges.v[i];

		if (charge->load.leaf == leaf && !charge->is_cancelled)
			release[count++] = (struct release){charge->end_usec, &charge->load};
	}
	qsort(release, count, sizeof(*release), by_time);
	c->steps += c->charges.count / HOLDINGS_PER_STEP;
	*ret = release;
	return count;
}

/* Whether the waiter lacks room, also if OTHER, which may be NULL, takes from what is spare. */
static bool lacks_room(const struct sch_cycle *c, const struct waiter *waiter,
		       const struct sch_quota_load *other)
{
	for (uint32_t t = 0; t < c->ledger->tree->tres_count; t++)
		if (sch__has_tres(waiter->load.leaf->names & waiter->load.uses, t) &&
		    waiter->spare[t] < (other ? other->amount[t] : 0))
			return true;
	return false;
}

/* Merges the ends of the leaf's running jobs with those of its charges, until the waiter has room. */
static void release_until_room(struct sch_cycle *c, struct waiter *waiter)
{
	struct release *charge = NULL;
	size_t charges_left = list_charges(c, waiter->load.leaf, &charge);
	struct mu_map_walk walk;
	uint64_t end = 0;

	mu_map_walk_from_u64(&walk, &waiter->load.leaf->by_end, 0);
	for (const struct sch_holding *holding = mu_map_walk_next_u64(&walk, &end); holding || charges_left;
	     c->steps++) {
		struct release next;

		if (holding && (!charges_left || holding->end_usec <= charge->at_usec)) {
			next = (struct release){holding->end_usec, &holding->load};
			holding = mu_map_walk_next_u64(&walk, &end);
		} else {
			next = *charge++;
			charges_left--;
		}
		if (!lacks_room(c, waiter, NULL) && next.at_usec != waiter->room_usec)
			return;
		waiter->room_usec = next.at_usec;
		for (uint32_t t = 0; t < c->ledger->tree->tres_count; t++)
			waiter->spare[t] += next.load->amount[t];
	}
}

static void find_room(struct sch_cycle *c, struct waiter *waiter)
{
	const struct sch_ledger_entry *entry = sch__ledger_at(c->ledger, waiter->load.leaf);

	for (uint32_t t = 0; t < c->ledger->tree->tres_count; t++)
		waiter->spare[t] = entry[t].quota - entry[t].used - waiter->load.amount[t];
	if (lacks_room(c, waiter, NULL))
		release_until_room(c, waiter);
	if (!sch__plan_binds(c->st, waiter->job, waiter->room_usec))
		waiter->room_usec = 0;
}

/* The waiter of LEAF if it is ahead of JOB in PART, and has room before END_USEC; else NULL. */
static const struct waiter *waiter_ahead(struct sch_cycle *c, const struct sch_quota_holder *leaf,
					 const struct sch_job *job, const struct sch_part *part,
					 int64_t end_usec)
{
	if (!leaf || !leaf->guarantees)
		return NULL;
	struct waiter *waiter =
	    SCH_MEMO(c, struct waiter, SCH_ASK_QUOTA_WAITER, leaf->index, c->charge_version);

	if (!waiter->is_known) {
		waiter->is_known = true;
		find_waiter(c, leaf, leaf->assoc, waiter);
		if (waiter->job)
			find_room(c, waiter);
	}
	if (!waiter->job || !waiter->room_usec || end_usec <= waiter->room_usec)
		return NULL;
	bool is_ahead = waiter->job->queue_key < sch__het_leader(c->st, job)->queue_key &&
			sch__tier(sch__first_part(c->st, waiter->job)) >= sch__tier(part);

	return is_ahead ? waiter : NULL;
}

const struct sch_job *sch__delays_quota_waiter(struct sch_cycle *c, const struct sch_job *job,
					       const struct sch_part *part, const struct sch_quota_load *load,
					       int64_t end_usec)
{
	const struct waiter *waiter = waiter_ahead(c, load->leaf, job, part, end_usec);

	return waiter && lacks_room(c, waiter, load) ? waiter->job : NULL;
}

bool sch__must_yield_quota(struct sch_cycle *c, const struct sch_job *job, const struct sch_part *part)
{
	if (!c->ledger || c->ledger->gpu_types) /* Then only its nodes tell under which quota it counts. */
		return false;
	/* A job with a promise yields to nobody, and one that is due counts from its planned start. */
	bool is_due = job->plan_start_usec && job->plan_start_usec <= c->now_usec;

	if (is_due || job->plan_claim || sch__read_notes(c, job->id)->charges)
		return false;
	const struct sch_quota_holder *home = sch__ledger_home(c->ledger, job);
	int64_t end_usec = c->now_usec + sch__span(sch__shortest_limit_sec(job, part));
	const struct waiter *waiter = waiter_ahead(c, home, job, part, end_usec);
	struct sch_quota_load load;

	if (!waiter)
		return false;
	sch__ledger_estimate(c->ledger, job, part, &load);
	return load.leaf == home && lacks_room(c, waiter, &load);
}
