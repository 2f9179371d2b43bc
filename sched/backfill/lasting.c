/* sched/backfill/lasting.c: see lasting.h. */
#include "sched/backfill/lasting.h"

/* No single answer is ever taken out. The store is emptied when it has grown to this. */
enum { BYTES_MAX = 16 << 20, BYTES_MAX_PER_NODE = 1024 };

static struct sch_lasting *new_store(struct mu_arena *arena)
{
	struct sch_lasting *store = mu_arena_alloc(arena, sizeof(*store));

	store->arena = arena;
	return store;
}

struct sch_lasting *sch__lasting(struct sch_cycle *c)
{
	const struct sch_state *st = c->st;

	if (c->lasting)
		return c->lasting;
	sch__cycle_cache(c);
	struct sch_timeline_cache *cache = st->scratch->timeline;
	bool is_full =
	    cache->lasting_arena.used_bytes > BYTES_MAX + (size_t)st->node_count * BYTES_MAX_PER_NODE;

	/* Until the state changes, the results of an earlier cycle may still refer to it. */
	if (is_full && cache->lasting->pos != st->cluster->entries)
		sch__timeline_cache_drop_answers(st);
	if (!cache->lasting)
		cache->lasting = new_store(&cache->lasting_arena);
	c->lasting = sch__takes_shortcuts(st) ? cache->lasting : new_store(c->arena);
	c->lasting->slices++;
	c->lasting->pos = st->cluster->entries;
	return c->lasting;
}

void *sch__lasting_record(struct sch_cycle *c, const uint64_t *key, size_t key_bytes, size_t size)
{
	struct sch_lasting *store = sch__lasting(c);

	if (!sch__takes_shortcuts(c->st))
		return mu_arena_alloc(store->arena, size);
	return sch__table_record(&store->answers, store->arena, key, key_bytes / sizeof(*key), size);
}

struct mu_bits sch__lasting_nodes(struct sch_cycle *c, const struct mu_bits *nodes)
{
	struct sch_lasting *store = sch__lasting(c);
	size_t bytes = nodes->words * sizeof(uint64_t);

	if (!bytes)
		return (struct mu_bits){0};
	void *words = sch__table_record(&store->node_sets, store->arena, nodes->word, nodes->words, bytes);

	return (struct mu_bits){memcpy(words, nodes->word, bytes), nodes->words};
}
