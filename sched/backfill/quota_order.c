/* sched/backfill/quota_order.c: see quota_order.h. */
#include "sched/backfill/quota_order.h"

#include <stdlib.h>

#include "proto/base/min_max.h"
#include "sched/backfill/memo.h"
#include "sched/backfill/home_nodes.h"
#include "sched/state/het_lookup.h"
#include "sched/state/plan.h"
#include "sched/state/queue.h"

enum { LOOKS_PER_ASSOC = 32, PLACES_PER_STEP = 4 };

/* ---- the waiter ---- */

struct waiter {
	bool is_known;
	const struct sch_job *job;
	struct sch_rank rank;
	const struct sch_request *request;
	const struct sch_node *like;
	uint32_t nodes;		 /* that it needs, */
	struct sch_minimum each; /* and how much of each */
};

static int64_t divide_up(int64_t amount, int64_t by)
{
	return by ? (amount + by - 1) / by : 0;
}

/* The first of NODES that could be a home of LEAF; NULL if there is none. */
static const struct sch_node *first_possible_home(const struct sch_cycle *c,
						  const struct sch_quota_holder *leaf,
						  const struct mu_bits *nodes)
{
	for (uint32_t r = 0; (r = mu_bits_next(nodes, r)) != UINT32_MAX; r++)
		if (c->ledger->homes->size_of[r]->tres & leaf->names)
			return c->st->by_rank[r];
	return NULL;
}

/* Divides the request of WAITER evenly over as few nodes as hold it. */
static void find_size(struct waiter *waiter)
{
	const struct sch_minimum *least = &waiter->request->least;
	int64_t nodes = MU_MAX(least->nodes, 1U);

	nodes = MU_MAX(nodes, divide_up(least->total.gpus, waiter->like->gpus));
	nodes = MU_MAX(nodes, divide_up(least->total.cpus, waiter->like->row->cpus));
	waiter->nodes = (uint32_t)nodes;
	waiter->each = *least;
	waiter->each.node.cpus = MU_MAX(least->node.cpus, divide_up(least->total.cpus, nodes));
	waiter->each.node.gpus = MU_MAX(least->node.gpus, divide_up(least->total.gpus, nodes));
	waiter->each.node.mem_mib = MU_MAX(least->node.mem_mib, divide_up(least->total.mem_mib, nodes));
}

static bool fits_in_share(const struct sch_home_place *place, const int64_t *beside, int64_t share)
{
	for (int k = 0; k < SCH_USE_KINDS; k++)
		if (place->use[k] + beside[k] > share)
			return false;
	return true;
}

/* On how many further nodes BUDGET has room for WAITER. */
static int64_t spare_nodes(const struct sch_homes *homes, const struct sch_home_budget *budget,
			   const struct waiter *waiter)
{
	static const int64_t nothing[SCH_USE_KINDS];
	struct sch_home_place place = sch__least_place(homes, &waiter->each, waiter->like);
	int64_t filled = sch__nodes_in_budget(homes, budget, waiter->like), part = filled % SCH_WHOLE_NODE;

	if (part && fits_in_share(&place, nothing, part))
		filled += SCH_WHOLE_NODE;
	return filled / SCH_WHOLE_NODE;
}

static bool fits_on_idle_homes(const struct sch_cycle *c, const struct sch_quota_holder *leaf,
			       const struct waiter *waiter)
{
	struct sch_home_budget all = {.holder = leaf};

	for (uint32_t t = 0; t < c->ledger->tree->tres_count; t++)
		all.left[t] = sch__ledger_at(c->ledger, leaf)[t].quota;
	return spare_nodes(c->ledger->homes, &all, waiter) >= waiter->nodes;
}

/* Makes JOB the waiter if nothing but room keeps it from starting in PART. */
static bool try_as_waiter(struct sch_cycle *c, const struct sch_quota_holder *leaf, const struct sch_job *job,
			  const struct sch_part *part, struct waiter *waiter)
{
	struct sch_quota_option option[SCH_QUOTA_OPTIONS_MAX];
	struct waiter found = {true, job, .rank = sch__rank(c->st, job, part)};

	if (sch__rare(job)->resv_want || sch__cycle_plans(c, job).claims >= sch__tasks_ready(c, job))
		return false;
	sch__ledger_options(c->ledger, job, part, option);
	if (option->load.leaf != leaf || !sch__ledger_fits_idle(c->ledger, leaf, &option->load))
		return false;
	uint32_t obstacle = sch__cycle_obstacle(c, job, part);

	if (obstacle && !sch__is_quota_reason(obstacle))
		return false;
	found.request = sch__cycle_request(c, job, part);
	found.like = found.request->reason ? NULL : first_possible_home(c, leaf, &found.request->nodes);
	if (!found.like)
		return false;
	find_size(&found);
	if (!fits_on_idle_homes(c, leaf, &found))
		return false;
	*waiter = found;
	return true;
}

/* Looks at the first jobs in PART of each association of ACCOUNT, and of the accounts below it that have no quota. */
// NOLINTNEXTLINE(misc-no-recursion): SCH_TREE_DEPTH_MAX bounds the depth
static void find_waiter(struct sch_cycle *c, const struct sch_quota_holder *leaf, const struct sch_part *part,
			const struct sch_assoc *account, struct waiter *waiter)
{
	uint8_t key[SCH_QUOTA_QUEUE_KEY] = {0};
	uint32_t looks = 0;

	mu_put_be32(key, account->row->id);
	for (const struct sch_job *job = sch__quota_next_queued(&part->by_assoc, key, SCH_QUOTA_KEY_ASSOC);
	     job && mu_get_be32(key) == account->row->id; c->steps++) {
		struct sch_rank rank = sch__rank(c->st, job, part);
		uint32_t assoc = job->assoc;
		bool is_last = ++looks == LOOKS_PER_ASSOC ||
			       (waiter->job && sch__is_ahead(&waiter->rank, &rank)) ||
			       try_as_waiter(c, leaf, job, part, waiter);

		job = sch__quota_next_queued(&part->by_assoc, key,
					     is_last ? SCH_QUOTA_KEY_ASSOC : SCH_QUOTA_QUEUE_KEY);
		if (job && job->assoc != assoc)
			looks = 0;
	}
	/* Users come first among the children. */
	for (uint32_t i = account->child_count; i-- > 0 && !account->child[i]->row->user;)
		if (sch__account_leaf(c->ledger->tree, account->child[i]) == leaf)
			find_waiter(c, leaf, part, account->child[i], waiter);
}

static const struct waiter *waiter_of(struct sch_cycle *c, const struct sch_quota_holder *leaf)
{
	struct waiter *waiter =
	    SCH_MEMO(c, struct waiter, SCH_ASK_QUOTA_WAITER, leaf->index, c->charge_version);

	if (waiter->is_known)
		return waiter;
	waiter->is_known = true;
	for (const struct sch_queue *q = c->queue; q < c->queue + c->queue_count; q++)
		if (sch__queue_is_open(q))
			find_waiter(c, leaf, q->part, leaf->assoc, waiter);
	return waiter;
}

/* ---- its room ---- */

/* What one safe job holds of a home until some time; or a home that has room from then on, with the use beside that. */
struct timed_place {
	int64_t at_usec;
	struct sch_home_place place;
};

static int by_node(const void *a, const void *b)
{
	const struct sch_home_place *x = a, *y = b;

	if (x->node == y->node)
		return 0;
	return x->node->rank < y->node->rank ? -1 : 1;
}

static int by_time(const void *a, const void *b)
{
	const struct timed_place *x = a, *y = b;

	if (x->at_usec == y->at_usec)
		return by_node(&x->place, &y->place);
	return x->at_usec < y->at_usec ? -1 : 1;
}

static int by_node_and_time(const void *a, const void *b)
{
	const struct timed_place *x = a, *y = b;

	return x->place.node == y->place.node ? by_time(a, b) : by_node(&x->place, &y->place);
}

static void list_places(struct sch_cycle *c, const struct sch_quota_holder *leaf, struct mu_buf *ret)
{
	for (const struct sch_tenant *tenant = c->ledger->homes->of[leaf->index].tenants; tenant;
	     tenant = tenant->next)
		for (uint32_t i = 0; tenant->is_added && tenant->holder == leaf && i < tenant->count; i++)
			mu_buf_add(
			    ret, &(struct timed_place){sch__after_now(c, tenant->end_usec), tenant->place[i]},
			    sizeof(struct timed_place));
	if (ret->len)
		qsort(ret->data, ret->len / sizeof(struct timed_place), sizeof(struct timed_place),
		      by_node_and_time);
	c->steps += ret->len / sizeof(struct timed_place) / PLACES_PER_STEP;
}

/* When the home with the COUNT jobs of HELD has room for WAITER. One that it cannot use is spare when they have all ended.
 * False if the home is too small. */
static bool find_room_on(const struct sch_homes *homes, const struct sch_quota_holder *leaf,
			 const struct waiter *waiter, const struct timed_place *held, size_t count,
			 struct timed_place *ret)
{
	const struct sch_node *n = held->place.node;
	struct sch_home_place needed = sch__least_place(homes, &waiter->each, n);
	int64_t share = sch__home_share(homes, leaf, n), use[SCH_USE_KINDS] = {0}, at_usec = 0;

	if (!n->usable || !mu_bits_test(&waiter->request->nodes, n->rank))
		needed.use[SCH_USE_CPUS] = share;
	for (size_t i = 0; i < count; i++)
		for (int k = 0; k < SCH_USE_KINDS; k++)
			use[k] += held[i].place.use[k];
	for (size_t i = 0; i < count && (!fits_in_share(&needed, use, share) || held[i].at_usec == at_usec);
	     i++) {
		at_usec = held[i].at_usec;
		for (int k = 0; k < SCH_USE_KINDS; k++)
			use[k] -= held[i].place.use[k];
	}
	if (!fits_in_share(&needed, use, share))
		return false;
	for (int k = 0; k < SCH_USE_KINDS; k++)
		needed.use[k] += use[k];
	needed.share = share;
	*ret = (struct timed_place){at_usec, needed};
	return true;
}

/* Leaves RET without a waiter if that will never have room. */
static void find_room(struct sch_cycle *c, const struct sch_quota_holder *leaf, const struct waiter *waiter,
		      struct sch_awaited_homes *ret)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf memory = {0};
	const struct sch_homes *homes = c->ledger->homes;
	struct sch_home_budget budget = sch__home_budget(homes, leaf);
	int64_t spare = MU_MIN(spare_nodes(homes, &budget, waiter), (int64_t)waiter->nodes);
	uint32_t missing = waiter->nodes - (uint32_t)spare, rooms = 0;

	if (missing)
		list_places(c, leaf, &memory);
	struct timed_place *list = (struct timed_place *)memory.data;
	size_t count = memory.len / sizeof(*list);

	/* The homes with room replace the places at the head of the list. */
	for (size_t first = 0, end = 0; first < count; first = end) {
		while (end < count && list[end].place.node == list[first].place.node)
			end++;
		if (find_room_on(homes, leaf, waiter, list + first, end - first, &list[rooms]))
			rooms++;
	}
	if (rooms < missing)
		return;
	*ret = (struct sch_awaited_homes){waiter->job, .count = missing, .like = waiter->like,
					  .spare_share = spare * SCH_WHOLE_NODE};
	if (!missing)
		return;
	qsort(list, rooms, sizeof(*list), by_time);
	ret->room_usec = list[missing - 1].at_usec;
	ret->place = mu_arena_reserve(c->arena, missing * sizeof(*ret->place));
	for (uint32_t i = 0; i < missing; i++)
		ret->place[i] = list[i].place;
	qsort(ret->place, missing, sizeof(*ret->place), by_node);
}

/* ---- the jobs behind it ---- */

static bool goes_after(const struct sch_cycle *c, const struct sch_job *job, const struct sch_part *part,
		       const struct waiter *waiter)
{
	struct sch_rank rank = sch__rank(c->st, job, part);

	if (sch__plan_group(job) == waiter->job->id || !sch__is_ahead(&waiter->rank, &rank))
		return false;
	return !sch__lives(job) || waiter->rank.tier > rank.tier ||
	       waiter->job->eligible_usec <= job->start_usec;
}

const struct sch_awaited_homes *sch__awaited_homes(struct sch_cycle *c, const struct sch_quota_holder *leaf,
						   const struct sch_job *job, const struct sch_part *part,
						   int64_t end_usec)
{
	const struct waiter *waiter = leaf->guarantees && !leaf->rest ? waiter_of(c, leaf) : NULL;

	if (!waiter || !waiter->job || !goes_after(c, job, part, waiter))
		return NULL;
	struct sch_awaited_homes *awaited =
	    SCH_MEMO(c, struct sch_awaited_homes, SCH_ASK_AWAITED_HOMES, waiter->job->id,
		     (uintptr_t)waiter->request, leaf->index, c->ledger->homes->of[leaf->index].version);

	if (!awaited->waiter)
		find_room(c, leaf, waiter, awaited);
	if (!awaited->waiter)
		return NULL;
	/* If it has had its turn, then it is not for room that it waits. */
	if (!awaited->room_usec && (!sch__lives(job) || c->has_served_quotas))
		return NULL;
	if (!awaited->room_usec) {
		c->has_awaited_homes = true;
		return awaited;
	}
	return end_usec > awaited->room_usec && sch__plan_binds(c->st, waiter->job, awaited->room_usec)
		   ? awaited
		   : NULL;
}

bool sch__is_awaited(const struct sch_awaited_homes *awaited, const struct sch_home_place *place)
{
	if (!awaited->count)
		return false;
	const struct sch_home_place *kept =
	    bsearch(place, awaited->place, awaited->count, sizeof(*place), by_node);

	return kept && !fits_in_share(place, kept->use, kept->share);
}

bool sch__delays_waiter(const struct sch_cycle *c, const struct sch_awaited_homes *awaited,
			const struct sch_tenant *tenant)
{
	const struct sch_homes *homes = c->ledger->homes;
	struct sch_home_budget budget = sch__home_budget(homes, tenant->leaf);

	sch__spend_share(homes, &budget, awaited->like, awaited->spare_share);
	for (uint32_t i = 0; i < tenant->count; i++) {
		struct sch_home_place place = tenant->place[i];

		if (sch__is_awaited(awaited, &place) || !sch__fit_place(homes, &budget, &place))
			return true;
	}
	return false;
}
