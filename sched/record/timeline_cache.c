/* sched/record/timeline_cache.c: see timeline_cache.h. */
#include "sched/record/timeline_cache.h"

#include <stdlib.h>

static void drop_resv_index(const struct sch_state *st)
{
	free(st->scratch->resv_index);
	st->scratch->resv_index = NULL;
}

static void drop_plans(struct sch_timeline_cache *cache, uint64_t id)
{
	for (struct sch_cached_plan *plan = mu_map_del_u64(&cache->plans, id), *next; plan; plan = next) {
		next = plan->next;
		free(plan);
	}
}

void sch__timeline_cache_drop(const struct sch_state *st)
{
	struct sch_timeline_cache *cache = st->scratch->timeline;

	drop_resv_index(st);
	if (!cache)
		return;
	for (uint32_t r = 0; r < cache->node_count; r++) {
		free(cache->storage[r].end);
		free(cache->occupants[r].v);
	}
	for (uint64_t id = 0; mu_map_next_u64(&cache->plans, 0, &id);)
		drop_plans(cache, id);
	free(cache->storage);
	free(cache->occupants);
	mu_bits_free(&cache->with_leaving);
	free(cache->first);
	free(cache->gpus);
	free(cache->gpus_usec[0]);
	free(cache->updated_by);
	mu_arena_free(&cache->lasting_arena);
	mu_bits_free(&cache->with_whole);
	mu_bits_free(&cache->with_shares);
	mu_bits_free(&cache->stale);
	free(cache);
	st->scratch->timeline = NULL;
}

static void mark_node(const struct sch_state *st, const struct sch_node *n)
{
	struct sch_timeline_cache *cache = st->scratch->timeline;

	if (!cache || !n)
		return;
	if (n->rec.gone || n->rank >= cache->node_count || cache->storage[n->rank].node != n)
		sch__timeline_cache_drop(st);
	else
		mu_bits_set(&cache->stale, n->rank);
}

static void mark_job(const struct sch_state *st, const struct sch_job *j)
{
	for (uint32_t i = 0; j->run && i < j->run->alloc_count; i++)
		mark_node(st, j->run->alloc[i].node);
	for (uint32_t i = 0; j->run && i < j->run->left_count; i++)
		mark_node(st, j->run->left[i].node);
}

void sch__timeline_cache_mark(const struct sch_state *st, const struct sch_rec *rec)
{
	if (rec->kind == SCH_ROW_RESERVATION)
		drop_resv_index(st);
	if (!st->scratch->timeline)
		return;
	if (rec->kind == SCH_ROW_JOB)
		mark_job(st, (const struct sch_job *)rec);
	else if (rec->kind == SCH_ROW_NODE)
		mark_node(st, (const struct sch_node *)rec);
	else if (rec->kind == SCH_ROW_PARTITION || rec->kind == SCH_ROW_CONFIG)
		sch__timeline_cache_drop(st);
}

void sch__timeline_cache_drop_plans(const struct sch_state *st, const struct sch_job *j)
{
	if (st->scratch->timeline)
		drop_plans(st->scratch->timeline, j->id);
}

void sch__timeline_cache_drop_answers(const struct sch_state *st)
{
	struct sch_timeline_cache *cache = st->scratch->timeline;

	if (!cache)
		return;
	mu_arena_free(&cache->lasting_arena);
	cache->lasting = NULL;
	cache->answers_dropped++;
}

void sch__timeline_cache_defer(const struct sch_state *st)
{
	if (st->scratch->timeline)
		st->scratch->timeline->deferred = true;
}
