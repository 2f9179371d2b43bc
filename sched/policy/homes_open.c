/* sched/policy/homes_open.c: see homes_open.h. */
#include "sched/policy/homes_open.h"

#include <stdlib.h>

#include "proto/base/map_walk.h"
#include "proto/base/min_max.h"
#include "sched/policy/released_homes.h"

enum { START_KEY_BYTES = 12 };

/* One allocation in sch_homes_cache.runs. The flags say where its row has made it count. */
struct run {
	struct sch_tenant tenant;
	bool is_borrower, is_misplaced;
	struct sch_quota_load load;
	struct sch_home_place place[];
};

/* ---- an empty picture ---- */

static struct mu_bits new_nodes(const struct sch_homes *homes)
{
	uint32_t words = homes->node_count / 64 + 1;

	return (struct mu_bits){mu_arena_alloc(&homes->cache->arena, words * sizeof(uint64_t)), words};
}

static void find_sizes(struct sch_homes *homes)
{
	struct mu_map_walk walk;
	uint64_t key = 0;

	mu_map_walk_from_u64(&walk, &homes->st->classes, 0);
	for (const struct sch_class *class; (class = mu_map_walk_next_u64(&walk, &key));) {
		struct sch_node_size *size = mu_arena_alloc(&homes->cache->arena, sizeof(*size));

		size->class = class;
		size->class_key = class->key;
		size->next = homes->sizes;
		homes->sizes = size;
		sch__node_amounts(homes->ledger, class->sample, size->amount);
		for (uint32_t t = 0; t < homes->tree->tres_count; t++)
			if (size->amount[t])
				size->tres |= UINT32_C(1) << t;
		for (uint32_t r = 0; (r = mu_bits_next(&class->nodes, r)) != UINT32_MAX; r++) {
			homes->size_of[r] = size;
			if (size->tres)
				mu_bits_set(&homes->with_quota, r);
		}
	}
}

static struct sch_homes *new_homes(struct sch_ledger *ledger, struct sch_homes_cache *cache)
{
	const struct sch_state *st = ledger->st;
	const struct sch_quota_tree *tree = ledger->tree;
	struct mu_arena *arena = &cache->arena;
	struct sch_homes *homes = mu_arena_alloc(arena, sizeof(*homes));
	size_t node_bytes = (st->node_count + 1) * sizeof(void *);

	*homes = (struct sch_homes){st, tree, cache, ledger, .node_count = st->node_count};
	homes->of = mu_arena_alloc(arena, tree->holder_count * sizeof(*homes->of));
	homes->safe = mu_arena_alloc(arena, (size_t)tree->holder_count * tree->tres_count * sizeof(int64_t));
	homes->stakes = mu_arena_alloc(arena, node_bytes);
	homes->size_of = mu_arena_alloc(arena, node_bytes);
	homes->by_rank = mu_arena_alloc(arena, node_bytes);
	for (uint32_t r = 0; r < st->node_count; r++)
		homes->by_rank[r] = st->by_rank[r];
	homes->with_quota = new_nodes(homes);
	homes->divided = new_nodes(homes);
	homes->overcommitted = new_nodes(homes);
	for (uint32_t i = 0; i < tree->holder_count; i++) {
		homes->of[i].nodes = new_nodes(homes);
		homes->of[i].borrowed = new_nodes(homes);
		homes->of[i].full = new_nodes(homes);
	}
	find_sizes(homes);
	return homes;
}

static bool has_same_nodes(const struct sch_homes *homes)
{
	const struct sch_state *st = homes->st;
	const struct mu_bits *changed = &homes->cache->changed_nodes;

	if (homes->node_count != st->node_count)
		return false;
	if (st->node_count && memcmp(homes->by_rank, st->by_rank, st->node_count * sizeof(void *)) != 0)
		return false;
	for (uint32_t r = 0; (r = mu_bits_next(changed, r)) < st->node_count; r++) {
		const struct sch_class *class = st->by_rank[r]->class;
		const struct sch_node_size *size = homes->size_of[r];

		if (!size || size->class != class ||
		    memcmp(&size->class_key, &class->key, sizeof class->key) != 0)
			return false;
	}
	return true;
}

/* ---- the runs, as their rows have them ---- */

static void note_nodes(struct sch_homes *homes, const struct sch_tenant *tenant)
{
	for (uint32_t i = 0; i < tenant->count; i++)
		mu_bits_set(&homes->cache->changed_nodes, tenant->place[i].node->rank);
}

static void remove_run(struct sch_homes *homes, uint32_t id)
{
	struct run *run = mu_map_del_u64(&homes->cache->runs, id);
	uint8_t key[START_KEY_BYTES];

	if (!run)
		return;
	note_nodes(homes, &run->tenant);
	if (run->tenant.is_added)
		sch__count_tenant(homes, &run->tenant, -1);
	if (run->is_borrower) {
		sch__count_borrower(homes, &run->tenant, -1);
		sch__pair_key(key, run->tenant.start_usec, id);
		mu_map_del(&homes->cache->unbound, key, sizeof key);
		mu_map_del_u64(&homes->cache->unplaced, id);
	}
	if (run->is_misplaced)
		homes->misplaced--;
	free(run);
}

/* NULL if quotas do not apply to JOB. */
static struct run *new_run(const struct sch_homes *homes, const struct sch_job *job)
{
	if (!job || !sch__lives(job) || sch__rare(job)->resv)
		return NULL;
	struct run *run = calloc(1, sizeof(*run) + (job->run->alloc_count + 1) * sizeof(*run->place));

	if (!run)
		abort();
	run->tenant = sch__tenant_of_run(homes, job, run->place);
	if (!run->tenant.leaf) {
		free(run);
		return NULL;
	}
	if (run->tenant.load) {
		run->load = *run->tenant.load;
		run->tenant.load = &run->load;
	}
	return run;
}

static void add_as_borrower(struct sch_homes *homes, struct run *run)
{
	struct sch_tenant *tenant = &run->tenant;
	uint8_t key[START_KEY_BYTES];

	run->is_borrower = true;
	sch__count_borrower(homes, tenant, 1);
	sch__pair_key(key, tenant->start_usec, tenant->id);
	if (tenant->is_pinned)
		mu_map_put(&homes->cache->unbound, key, sizeof key, tenant);
	else if (!tenant->count)
		mu_map_put_u64(&homes->cache->unplaced, tenant->id, tenant);
}

static void add_run(struct sch_homes *homes, const struct sch_job *job)
{
	struct run *run = new_run(homes, job);

	if (!run)
		return;
	struct sch_tenant *tenant = &run->tenant;
	const Mu__RunHomes *stored = job->run->homes;

	mu_map_put_u64(&homes->cache->runs, job->id, run);
	if (tenant->is_leaving)
		return;
	tenant->holder = stored ? sch__holder_at(tenant, stored->level) : NULL;
	if (tenant->holder) {
		for (uint32_t i = 0; i < tenant->count; i++)
			tenant->place[i].share = sch__stored_share(stored, tenant->place[i].node);
		sch__count_tenant(homes, tenant, 1);
		note_nodes(homes, tenant);
	} else if (stored) {
		run->is_misplaced = true;
		homes->misplaced++;
	}
	if (tenant->holder != tenant->leaf && sch__holder_at(tenant, 1))
		add_as_borrower(homes, run);
}

static void add_all_runs(struct sch_homes *homes)
{
	struct mu_map_walk walk;
	uint64_t id = 0;

	mu_map_walk_from_u64(&walk, &homes->st->living, 0);
	for (const struct sch_job *job; (job = mu_map_walk_next_u64(&walk, &id));)
		add_run(homes, job);
}

/* All leave before any comes back, because a new name may have the address of one that is gone. */
static void renew_changed_runs(struct sch_homes *homes)
{
	struct mu_map *changed = &homes->cache->changed_jobs;
	struct mu_map_walk walk;
	uint64_t id = 0;

	for (mu_map_walk_from_u64(&walk, changed, 0); mu_map_walk_next_u64(&walk, &id);)
		remove_run(homes, (uint32_t)id);
	for (mu_map_walk_from_u64(&walk, changed, 0); mu_map_walk_next_u64(&walk, &id);)
		add_run(homes, sch__job(homes->st, (uint32_t)id));
	mu_map_clear(changed);
}

static void check_changed_nodes(struct sch_homes *homes)
{
	struct mu_bits *changed = &homes->cache->changed_nodes;

	for (uint32_t r = 0; (r = mu_bits_next(changed, r)) < homes->node_count; r++) {
		if (sch__is_overcommitted(homes, homes->by_rank[r]))
			mu_bits_set(&homes->overcommitted, r);
		else
			mu_bits_clear(&homes->overcommitted, r);
	}
	mu_bits_free(changed);
}

/* Takes out the starts and claims, and leaves the runs to be read again. */
static void forget_changes(struct sch_homes *homes)
{
	for (struct sch_tenant *tenant = homes->changed; tenant; tenant = tenant->next) {
		if (tenant->is_run)
			mu_map_put_u64(&homes->cache->changed_jobs, tenant->id, homes);
		else if (tenant->is_added)
			sch__count_tenant(homes, tenant, -1);
	}
	homes->changed = NULL;
	homes->serials = 0;
}

/* ---- rows that do not fit ---- */

static bool rows_fit(const struct sch_homes *homes)
{
	const struct sch_quota_tree *tree = homes->tree;

	if (!sch__rows_have_homes(homes->st) || homes->misplaced || mu_bits_count(&homes->overcommitted))
		return false;
	for (uint32_t i = 0; i < tree->holder_count; i++) {
		const struct sch_quota_holder *holder = tree->holder[i];
		struct sch_quota_load nothing = {.uses = holder->names};

		if (homes->of[i].tenants && (sch__has_too_many_homes(homes, holder) ||
					     !sch__ledger_has_room(homes->ledger, holder, &nothing)))
			return false;
	}
	return true;
}

/* 0 for a borrower. */
static uint32_t stored_level(const struct sch_state *st, const struct sch_tenant *tenant)
{
	const Mu__RunHomes *stored = tenant->job->run->homes;

	if (!sch__rows_have_homes(st))
		return 1;
	return stored ? stored->level : 0;
}

static bool lacks_homes(const struct sch_tenant *tenant)
{
	return !tenant->holder && !tenant->is_leaving;
}

/* The runs that refuse to borrow come first, then the lowest levels, and then the oldest runs. */
static void fit_all_runs(struct sch_homes *homes)
{
	struct sch_tenant **first = sch__runs_by_age(homes), **end = first + homes->cache->runs.count;
	uint32_t depth = 0;

	for (struct sch_tenant **each = first; each < end; each++) {
		depth = MU_MAX(depth, (*each)->leaf->depth);
		sch__note_tenant(homes, *each);
		sch__homes_add(homes, *each, false);
		(*each)->holder = NULL;
	}
	for (struct sch_tenant **each = first; each < end; each++)
		if ((*each)->is_pinned && lacks_homes(*each) && stored_level(homes->st, *each) == 1)
			sch__move_run(homes, (*each)->job, 1, sch__fits_as_stored, homes);
	for (uint32_t level = 1; level <= depth; level++)
		for (struct sch_tenant **each = first; each < end; each++)
			if (lacks_homes(*each) && stored_level(homes->st, *each) == level)
				sch__move_run(homes, (*each)->job, level, sch__fits_as_stored, homes);
	for (struct sch_tenant **each = first; each < end; each++)
		if ((*each)->is_pinned && lacks_homes(*each))
			sch__move_run(homes, (*each)->job, 1, sch__fits_by_force, homes);
}

static void bind_by_force(struct sch_homes *homes)
{
	struct mu_map_walk walk;
	uint64_t key = 0;

	mu_map_walk_from_u64(&walk, &homes->cache->unbound, 0);
	for (const struct sch_tenant *tenant; (tenant = mu_map_walk_next_u64(&walk, &key));)
		if (lacks_homes(tenant))
			sch__move_run(homes, tenant->job, 1, sch__fits_by_force, homes);
}

/* ---- opening ---- */

static struct sch_homes_cache *find_cache(const struct sch_state *st, bool is_for_readers)
{
	struct sch_homes_cache **link = &st->scratch->homes;

	while (*link && ((*link)->is_in_use || (*link)->is_for_readers != is_for_readers))
		link = &(*link)->next;
	if (!*link)
		*link = calloc(1, sizeof(**link));
	if (!*link)
		abort();
	(*link)->is_for_readers = is_for_readers;
	return *link;
}

static void open_cache(struct sch_ledger *ledger, struct sch_homes_cache *cache)
{
	if (cache->homes && !has_same_nodes(cache->homes))
		sch__homes_cache_clear(cache);
	if (cache->homes) {
		cache->homes->ledger = ledger;
		forget_changes(cache->homes);
		renew_changed_runs(cache->homes);
	} else {
		cache->homes = new_homes(ledger, cache);
		add_all_runs(cache->homes);
	}
	check_changed_nodes(cache->homes);
	ledger->homes = cache->homes;
	ledger->safe = cache->homes->safe;
	if (rows_fit(ledger->homes))
		bind_by_force(ledger->homes);
	else
		fit_all_runs(ledger->homes);
}

struct sch_homes *sch__homes_open(struct sch_ledger *ledger)
{
	if (!ledger->homes)
		open_cache(ledger, find_cache(ledger->st, true));
	ledger->homes->ledger = ledger; /* Readers share one picture. */
	return ledger->homes;
}

void sch__homes_take(struct sch_ledger *ledger)
{
	struct sch_homes_cache *cache = find_cache(ledger->st, false);

	cache->is_in_use = true;
	open_cache(ledger, cache);
}

void sch__homes_give_back(struct sch_homes *homes)
{
	forget_changes(homes);
	homes->cache->is_in_use = false;
}
