/* sched/record/homes_cache.c: see homes_cache.h. */
#include "sched/record/homes_cache.h"

#include <assert.h>
#include <stdlib.h>

#include "proto/base/map_walk.h"

/* A controller that has ceased to lead never reads its notes. */
enum { NOTES_BEYOND_RUNS_MAX = 4096 };

void sch__homes_cache_clear(struct sch_homes_cache *cache)
{
	struct mu_map_walk walk;
	uint64_t id = 0;

	mu_map_walk_from_u64(&walk, &cache->runs, 0);
	for (void *tenant; (tenant = mu_map_walk_next_u64(&walk, &id));)
		free(tenant);
	mu_map_clear(&cache->runs);
	mu_map_clear(&cache->by_end);
	mu_map_clear(&cache->unplaced);
	mu_map_clear(&cache->unbound);
	mu_map_clear(&cache->changed_jobs);
	mu_bits_free(&cache->changed_nodes);
	mu_arena_free(&cache->arena);
	cache->arena = (struct mu_arena){0};
	cache->homes = NULL;
}

void sch__homes_cache_drop(const struct sch_state *st)
{
	for (struct sch_homes_cache *cache = st->scratch->homes, *next; cache; cache = next) {
		assert(!cache->is_in_use);
		next = cache->next;
		sch__homes_cache_clear(cache);
		free(cache);
	}
	st->scratch->homes = NULL;
}

static bool changes_everything(const struct sch_rec *rec)
{
	if (rec->kind == SCH_ROW_NODE || rec->kind == SCH_ROW_ASSOC)
		return rec->gone;
	return rec->kind == SCH_ROW_PARTITION || rec->kind == SCH_ROW_CONFIG;
}

static void mark(struct sch_homes_cache *cache, const struct sch_rec *rec)
{
	if (changes_everything(rec) || cache->changed_jobs.count > cache->runs.count + NOTES_BEYOND_RUNS_MAX)
		sch__homes_cache_clear(cache);
	else if (rec->kind == SCH_ROW_NODE)
		mu_bits_set(&cache->changed_nodes, ((const struct sch_node *)rec)->rank);
	else if (rec->kind == SCH_ROW_JOB && ((const struct sch_job *)rec)->run)
		mu_map_put_u64(&cache->changed_jobs, ((const struct sch_job *)rec)->id, cache);
}

void sch__homes_cache_mark(const struct sch_state *st, const struct sch_rec *rec)
{
	for (struct sch_homes_cache *cache = st->scratch->homes; cache; cache = cache->next)
		if (cache->homes)
			mark(cache, rec);
}
