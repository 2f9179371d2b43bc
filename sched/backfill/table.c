/* sched/backfill/table.c: see table.h. Open addressing with linear probing; at most half of the slots are in use. */
#include "sched/backfill/table.h"

#include <string.h>

enum { SLOTS_MIN = 64, GROWTH = 4 };

struct entry {
	void *record;
	size_t words;
	uint64_t key[];
};

struct sch_table_slot {
	uint64_t hash;
	struct entry *entry; /* NULL: the slot is free */
};

static uint64_t hash_of(const uint64_t *key, size_t words)
{
	uint64_t hash = 0;

	for (size_t i = 0; i < words; i++)
		hash = ((hash << 32 | hash >> 32) ^ key[i]) * UINT64_C(0x9e3779b97f4a7c15);
	return hash << 32 | hash >> 32;
}

/* The slot that has KEY, or else the free one where it belongs. */
static struct sch_table_slot *find(const struct sch_table *table, uint64_t hash, const uint64_t *key,
				   size_t words)
{
	for (size_t i = hash;; i++) {
		struct sch_table_slot *slot = &table->slot[i & (table->cap - 1)];

		if (!slot->entry)
			return slot;
		if (slot->hash == hash && slot->entry->words == words &&
		    memcmp(slot->entry->key, key, words * sizeof(*key)) == 0)
			return slot;
	}
}

static void grow(struct sch_table *table, struct mu_arena *arena)
{
	struct sch_table old = *table;

	table->cap = old.cap ? GROWTH * old.cap : SLOTS_MIN;
	table->slot = mu_arena_alloc(arena, table->cap * sizeof(*table->slot));
	for (size_t i = 0; i < old.cap; i++) {
		const struct entry *entry = old.slot[i].entry;

		if (entry)
			*find(table, old.slot[i].hash, entry->key, entry->words) = old.slot[i];
	}
}

void *sch__table_get(const struct sch_table *table, const uint64_t *key, size_t words)
{
	if (!table->count)
		return NULL;
	const struct entry *entry = find(table, hash_of(key, words), key, words)->entry;

	return entry ? entry->record : NULL;
}

void *sch__table_record(struct sch_table *table, struct mu_arena *arena, const uint64_t *key, size_t words,
			size_t size)
{
	uint64_t hash = hash_of(key, words);

	if (2 * table->count >= table->cap)
		grow(table, arena);
	struct sch_table_slot *slot = find(table, hash, key, words);

	if (slot->entry)
		return slot->entry->record;
	struct entry *entry = mu_arena_reserve(arena, sizeof(*entry) + words * sizeof(*key));

	entry->record = mu_arena_alloc(arena, size);
	entry->words = words;
	memcpy(entry->key, key, words * sizeof(*key));
	*slot = (struct sch_table_slot){hash, entry};
	table->count++;
	return entry->record;
}
