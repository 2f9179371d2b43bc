/* sched/backfill/quota_order.c: see quota_order.h. */
#include "sched/backfill/quota_order.h"

#include <stdlib.h>

#include "proto/base/min_max.h"
#include "sched/backfill/memo.h"
#include "sched/backfill/home_nodes.h"
#include "sched/state/het_lookup.h"
#include "sched/state/plan.h"
#include "sched/state/precedence.h"
#include "sched/state/queue.h"
#include "sched/state/service.h"

enum { PLACES_PER_STEP = 4 };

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
static void try_as_waiter(struct sch_cycle *c, const struct sch_quota_holder *leaf, const struct sch_job *job,
			  const struct sch_part *part, struct waiter *waiter)
{
	struct sch_quota_option option[SCH_QUOTA_OPTIONS_MAX];
	struct waiter found = {true, job, .rank = sch__rank(c->st, job, part)};

	if (sch__rare(job)->resv_want)
		return;
	sch__ledger_options(c->ledger, job, part, option);
	if (option->load.leaf != leaf || !sch__ledger_fits_idle(c->ledger, leaf, &option->load))
		return;
	uint32_t obstacle = sch__cycle_obstacle(c, job, part);

	if (obstacle && !sch__is_quota_reason(obstacle))
		return;
	found.request = sch__cycle_request(c, job, part);
	found.like = found.request->reason ? NULL : first_possible_home(c, leaf, &found.request->nodes);
	if (!found.like)
		return;
	find_size(&found);
	if (!fits_on_idle_homes(c, leaf, &found))
		return;
	*waiter = found;
}

/* By the index of the leaves: the classes in Q of each, in the order of their first jobs. */
static const struct sch_list *classes_by_leaf(struct sch_cycle *c, const struct sch_queue *q)
{
	struct sch_list **by_leaf = SCH_MEMO(c, struct sch_list *, SCH_ASK_CLASSES_OF_LEAF, (uintptr_t)q);
	struct mu_map_walk walk;
	uint64_t key = 0;

	if (*by_leaf)
		return *by_leaf;
	*by_leaf = mu_arena_alloc(c->arena, c->ledger->tree->holder_count * sizeof(**by_leaf));
	mu_map_walk_from_u64(&walk, &q->part->classes, 0);
	for (struct sch_job_class *class; (class = mu_map_walk_next_u64(&walk, &key));)
		sch__list_add(c, &(*by_leaf)[sch__assoc_leaf(c->ledger, class->key.assoc)->index], class);
	return *by_leaf;
}

/* The first job of CLASS that has neither started nor reclaimed its nodes; NULL if there is none. */
static const struct sch_job *first_unserved(const struct sch_cycle *c, const struct sch_job_class *class)
{
	uint64_t key = class->first_key;
	const struct sch_job *job = class->first;

	while (job && sch__cycle_plans(c, job).claims >= sch__tasks_ready(c, job))
		job = mu_map_next_u64(&class->jobs, key + 1, &key);
	return job;
}

/* That job speaks for its class. */
static void find_waiter(struct sch_cycle *c, const struct sch_quota_holder *leaf, const struct sch_queue *q,
			struct waiter *waiter)
{
	const struct sch_list *classes = &classes_by_leaf(c, q)[leaf->index];

	for (size_t i = 0; i < classes->count; i++, c->steps++) {
		const struct sch_job_class *class = classes->v[i];
		struct sch_rank rank = {.key = class->first_key, .tier = q->tier};

		if (waiter->job && sch__is_ahead(&waiter->rank, &rank))
			return;
		const struct sch_job *job = first_unserved(c, class);

		if (!job)
			continue;
		rank = sch__rank(c->st, job, q->part);
		if (!waiter->job || sch__is_ahead(&rank, &waiter->rank))
			try_as_waiter(c, leaf, job, q->part, waiter);
	}
}

static int by_rank(const void *a, const void *b)
{
	const struct sch_missing_replica *const *first = a, *const *second = b, *x = *first, *y = *second;

	if (sch__is_ahead(&x->rank, &y->rank))
		return -1;
	if (sch__is_ahead(&y->rank, &x->rank))
		return 1;
	uint64_t x_key = sch__service_key(x->job->rare->replica->service, x->job->id);

	return x_key < sch__service_key(y->job->rare->replica->service, y->job->id) ? -1 : 1;
}

static void add_if_missing(struct sch_cycle *c, const struct sch_job *job, struct sch_list *list)
{
	if (!job->queued || sch__rare(job)->resv_want || sch__age_giver(c->st, job) == job)
		return;
	struct sch_missing_replica missing = {job, .part = sch__first_part(c->st, job)};

	if (!missing.part || !sch__queue_is_open(sch__queue_of(c, missing.part)))
		return;
	missing.rank.tier = sch__queue_of(c, missing.part)->tier;
	missing.rank.key = sch__first_key_of_rank(c->st, job);
	sch__list_add(c, list, mu_arena_dup(c->arena, &missing, sizeof missing));
}

const struct sch_list *sch__missing_replicas(struct sch_cycle *c)
{
	struct sch_list **known = SCH_MEMO(c, struct sch_list *, SCH_ASK_MISSING_REPLICAS, 0);
	struct mu_map_walk walk;
	uint64_t key = 0;

	if (*known)
		return *known;
	struct sch_list *list = mu_arena_alloc(c->arena, sizeof(*list));

	mu_map_walk_from_u64(&walk, &c->st->services, 0);
	for (const struct sch_job *job; (job = mu_map_walk_next_u64(&walk, &key));)
		add_if_missing(c, job, list);
	if (list->count)
		qsort(list->v, list->count, sizeof(void *), by_rank);
	*known = list;
	return list;
}

static void find_waiting_replica(struct sch_cycle *c, const struct sch_quota_holder *leaf,
				 struct waiter *waiter)
{
	const struct sch_list *list = sch__missing_replicas(c);

	for (size_t i = 0; i < list->count && !waiter->job; i++) {
		const struct sch_missing_replica *missing = list->v[i];
		const struct sch_job *job = missing->job;

		if (sch__ledger_leaf(c->ledger, job) != leaf ||
		    sch__cycle_plans(c, job).claims >= sch__tasks_ready(c, job))
			continue;
		try_as_waiter(c, leaf, job, missing->part, waiter);
		if (waiter->job)
			waiter->rank = missing->rank;
	}
}

static const struct waiter *waiter_of(struct sch_cycle *c, const struct sch_quota_holder *leaf)
{
	struct waiter *waiter =
	    SCH_MEMO(c, struct waiter, SCH_ASK_QUOTA_WAITER, leaf->index, c->charge_version);

	if (waiter->is_known)
		return waiter;
	waiter->is_known = true;
	find_waiting_replica(c, leaf, waiter);
	for (const struct sch_queue *q = c->queue; q < c->queue + c->queue_count; q++)
		if (sch__queue_is_open(q))
			find_waiter(c, leaf, q, waiter);
	return waiter;
}

/* ---- its room ---- */

static int by_node(const void *a, const void *b)
{
	const struct sch_home_place *x = a, *y = b;

	if (x->node == y->node)
		return 0;
	return x->node->rank < y->node->rank ? -1 : 1;
}

/* The homes of one leaf while its tenants end, one after the other. */
struct room_search {
	struct sch_cycle *c;
	const struct sch_quota_holder *leaf;
	const struct waiter *waiter;
	struct sch_table ended; /* by rank: what those have used, as int64_t[SCH_USE_KINDS] */
	struct mu_bits found;
	const struct sch_node_size *size; /* of the last home, and what the waiter needs of such a node */
	struct sch_home_place needed;
	struct sch_awaited_homes *result;
	uint32_t missing;
};

/* Adds N to the result if it has room by now. A home that the waiter cannot use is spare when all its tenants have ended. */
static void try_home(struct room_search *s, const struct sch_node *n)
{
	const struct sch_homes *homes = s->c->ledger->homes;
	const int64_t *ended = sch__table_get(&s->ended, &(uint64_t){n->rank}, 1);
	int64_t use[SCH_USE_KINDS];

	if (s->size != homes->size_of[n->rank])
		s->needed = sch__least_place(homes, &s->waiter->each, n);
	s->size = homes->size_of[n->rank];
	struct sch_home_place needed = s->needed;

	needed.node = n;
	needed.share =
	    mu_bits_test(&homes->divided, n->rank) ? sch__home_share(homes, s->leaf, n) : SCH_WHOLE_NODE;
	if (!n->usable || !mu_bits_test(&s->waiter->request->nodes, n->rank))
		needed.use[SCH_USE_CPUS] = needed.share;
	sch__use_of_home(homes, s->leaf, n, use);
	for (int k = 0; ended && k < SCH_USE_KINDS; k++)
		use[k] -= ended[k];
	if (!fits_in_share(&needed, use, needed.share))
		return;
	for (int k = 0; k < SCH_USE_KINDS; k++)
		needed.use[k] += use[k];
	s->result->place[s->result->count++] = needed;
	mu_bits_set(&s->found, n->rank);
}

static void try_homes(struct room_search *s, const struct mu_bits *nodes)
{
	uint32_t looks = 0;

	for (uint32_t r = 0; s->result->count < s->missing && (r = mu_bits_next(nodes, r)) != UINT32_MAX;
	     r++, looks++)
		if (!mu_bits_test(&s->found, r))
			try_home(s, s->c->st->by_rank[r]);
	s->c->steps += looks / PLACES_PER_STEP;
}

static void end_tenant(struct room_search *s, const struct sch_tenant *tenant, struct mu_bits *nodes)
{
	for (const struct sch_home_place *place = tenant->place; place < tenant->place + tenant->count;
	     place++) {
		int64_t *ended = sch__table_record(&s->ended, s->c->arena, &(uint64_t){place->node->rank}, 1,
						   sizeof place->use);

		for (int k = 0; k < SCH_USE_KINDS; k++)
			ended[k] += place->use[k];
		mu_bits_set(nodes, place->node->rank);
	}
	s->c->steps++;
}

static const struct sch_tenant *next_to_end(const struct room_search *s, struct mu_map_walk *walk)
{
	uint64_t key = 0;
	const struct sch_tenant *tenant = mu_map_walk_next_u64(walk, &key);

	return tenant && tenant->leaf == s->leaf ? tenant : NULL;
}

/* Finds the first homes that have room. */
static void wait_for_homes(struct room_search *s)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};
	const struct sch_homes *homes = s->c->ledger->homes;
	struct mu_map_walk walk;

	mu_bits_copy(&nodes, &homes->of[s->leaf->index].nodes);
	if (s->waiter->each.node.gpus)
		mu_bits_andnot(&nodes, &homes->of[s->leaf->index].full);
	try_homes(s, &nodes);
	mu_bits_andnot(&nodes, &nodes);
	mu_map_walk_from_u64(&walk, &homes->cache->by_end, (uint64_t)s->leaf->index << 32);
	for (const struct sch_tenant *tenant = next_to_end(s, &walk);
	     tenant && s->result->count < s->missing;) {
		s->result->room_usec = sch__after_now(s->c, tenant->end_usec);
		for (; tenant && tenant->end_usec <= s->result->room_usec; tenant = next_to_end(s, &walk))
			end_tenant(s, tenant, &nodes);
		try_homes(s, &nodes);
		mu_bits_andnot(&nodes, &nodes);
	}
}

/* Leaves RET without a waiter if that will never have room. */
static void find_room(struct sch_cycle *c, const struct sch_quota_holder *leaf, const struct waiter *waiter,
		      struct sch_awaited_homes *ret)
{
	const struct sch_homes *homes = c->ledger->homes;
	struct sch_home_budget budget = sch__home_budget(homes, leaf);
	int64_t spare = MU_MIN(spare_nodes(homes, &budget, waiter), (int64_t)waiter->nodes);
	struct sch_awaited_homes awaited = {
	    .waiter = waiter->job, .like = waiter->like, .spare_share = spare * SCH_WHOLE_NODE};
	struct room_search s = {c, leaf, waiter, .result = &awaited,
				.missing = waiter->nodes - (uint32_t)spare};

	awaited.place = mu_arena_reserve(c->arena, (s.missing + 1) * sizeof(*awaited.place));
	if (s.missing)
		wait_for_homes(&s);
	mu_bits_free(&s.found);
	qsort(awaited.place, awaited.count, sizeof(*awaited.place), by_node);
	if (awaited.count == s.missing)
		*ret = awaited;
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

	if (!awaited->is_known)
		find_room(c, leaf, waiter, awaited);
	awaited->is_known = true;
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
