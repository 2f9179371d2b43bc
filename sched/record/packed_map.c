/* sched/record/packed_map.c: see packed_map.h. No block is empty, and each has little room to spare. */
#include "sched/record/packed_map.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

enum { BLOCK_MAX = 64, GROWTH = 8 };

struct sch_packed_block {
	uint32_t count, capacity;
	uint8_t entries[]; /* each is a key and then an unaligned pointer */
};

/* The bound of the last block. */
static const uint64_t highest[] = {UINT64_MAX, UINT64_MAX, UINT64_MAX, UINT64_MAX};
_Static_assert(sizeof(highest) == SCH_PACKED_KEY_MAX, "a bound for the longest key");

static size_t entry_bytes(const struct sch_packed_map *map)
{
	return map->key_bytes + sizeof(void *);
}

static uint8_t *entry_at(const struct sch_packed_map *map, const struct sch_packed_block *block,
			 uint32_t index)
{
	return (uint8_t *)block->entries + index * entry_bytes(map);
}

static void *value_of(const struct sch_packed_map *map, const uint8_t *entry)
{
	void *value;

	memcpy(&value, entry + map->key_bytes, sizeof(value));
	return value;
}

static int compare(const struct sch_packed_map *map, const uint8_t *entry, const uint8_t *key, size_t len)
{
	size_t common = len < map->key_bytes ? len : map->key_bytes, i = 0;

	while (i + 4 <= common && memcmp(entry + i, key + i, 4) == 0)
		i += 4;
	for (; i < common; i++)
		if (entry[i] != key[i])
			return entry[i] - key[i];
	return (map->key_bytes > len) - (map->key_bytes < len);
}

/* The index of the first entry that is not less than KEY, or with AFTER greater. */
static uint32_t search(const struct sch_packed_map *map, const struct sch_packed_block *block,
		       const uint8_t *key, size_t len, bool after)
{
	uint32_t low = 0, high = block->count;

	while (low < high) {
		uint32_t middle = (low + high) / 2;
		int order = compare(map, entry_at(map, block, middle), key, len);

		if (order < 0 || (after && order == 0))
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

/* Where a key is, or belongs. */
struct place {
	struct sch_packed_block *block; /* NULL: the key is above all blocks */
	const uint8_t *bound;
	uint32_t index;
	bool found;
};

static struct place find(const struct sch_packed_map *map, const uint8_t *key)
{
	struct place at = {0};

	assert(map->key_bytes > 0 && map->key_bytes <= SCH_PACKED_KEY_MAX);
	if (map->last && map->last->count) {
		uint32_t count = map->last->count;
		int order = compare(map, entry_at(map, map->last, count - 1), key, map->key_bytes);

		if (order < 0)
			return (struct place){map->last, (const uint8_t *)highest, count, false};
		if (order == 0)
			return (struct place){map->last, (const uint8_t *)highest, count - 1, true};
	}
	at.block = mu_map_seek(&map->blocks, key, map->key_bytes, 0, &at.bound, NULL);
	if (!at.block)
		return at;
	at.index = search(map, at.block, key, map->key_bytes, false);
	at.found = at.index < at.block->count &&
		   compare(map, entry_at(map, at.block, at.index), key, map->key_bytes) == 0;
	return at;
}

/* Stores BLOCK, or a new block if that is NULL, under BOUND with room for CAPACITY entries. It may move. */
static struct sch_packed_block *resize(struct sch_packed_map *map, const uint8_t *bound,
				       struct sch_packed_block *block, uint32_t capacity)
{
	uint32_t count = block ? block->count : 0;
	struct sch_packed_block *resized = realloc(block, sizeof(*block) + capacity * entry_bytes(map));

	if (!resized)
		abort();
	resized->count = count;
	resized->capacity = capacity;
	mu_map_put(&map->blocks, bound, map->key_bytes, resized);
	if (memcmp(bound, highest, map->key_bytes) == 0)
		map->last = resized;
	return resized;
}

/* Moves the lower half of a full block into a new one. Ascending keys go on to fill the upper half. */
static void split(struct sch_packed_map *map, const struct place *at)
{
	enum { HALF = BLOCK_MAX / 2 };
	struct sch_packed_block *upper = at->block;
	struct sch_packed_block *lower = resize(map, entry_at(map, upper, HALF - 1), NULL, HALF);

	memcpy(lower->entries, upper->entries, HALF * entry_bytes(map));
	memcpy(upper->entries, entry_at(map, upper, HALF), HALF * entry_bytes(map));
	lower->count = upper->count = HALF;
	if (at->index != BLOCK_MAX - 1)
		resize(map, at->bound, upper, HALF + GROWTH);
}

void sch__packed_put(struct sch_packed_map *map, const uint8_t *key, void *value)
{
	struct place at = find(map, key);

	assert(value);
	if (!at.block) {
		resize(map, (const uint8_t *)highest, NULL, GROWTH);
		at = find(map, key);
		assert(at.block);
	}
	if (!at.found && at.block->count == at.block->capacity)
		at.block = resize(map, at.bound, at.block, at.block->capacity + GROWTH);
	uint8_t *entry = entry_at(map, at.block, at.index);

	if (!at.found) {
		memmove(entry + entry_bytes(map), entry, (at.block->count - at.index) * entry_bytes(map));
		memcpy(entry, key, map->key_bytes);
		at.block->count++;
		map->count++;
	}
	memcpy(entry + map->key_bytes, &value, sizeof(value));
	if (at.block->count == BLOCK_MAX)
		split(map, &at);
}

void *sch__packed_get(const struct sch_packed_map *map, const uint8_t *key)
{
	struct place at = find(map, key);

	return at.found ? value_of(map, entry_at(map, at.block, at.index)) : NULL;
}

static void remove_block(struct sch_packed_map *map, const uint8_t *bound)
{
	uint8_t key[SCH_PACKED_KEY_MAX];

	memcpy(key, bound, map->key_bytes);
	struct sch_packed_block *block = mu_map_del(&map->blocks, key, map->key_bytes);

	if (block == map->last)
		map->last = NULL;
	free(block);
}

void sch__packed_remove(struct sch_packed_map *map, const uint8_t *key)
{
	struct place at = find(map, key);

	if (!at.found)
		return;
	uint8_t *entry = entry_at(map, at.block, at.index);

	map->count--;
	at.block->count--;
	memmove(entry, entry + entry_bytes(map), (at.block->count - at.index) * entry_bytes(map));
	if (!at.block->count)
		remove_block(map, at.bound);
	else if (at.block->count + 2 * GROWTH <= at.block->capacity)
		resize(map, at.bound, at.block, at.block->capacity - GROWTH);
}

void sch__packed_clear(struct sch_packed_map *map)
{
	for (const uint8_t *bound; mu_map_seek(&map->blocks, NULL, 0, 0, &bound, NULL);)
		remove_block(map, bound);
	map->count = 0;
}

/* The entry at WALK, which moves on to the next block if it is at the end of one. */
static void *current(struct sch_packed_walk *walk)
{
	const struct sch_packed_map *map = walk->map;

	if (walk->block && walk->index == walk->block->count) {
		walk->block = mu_map_seek(&map->blocks, walk->bound, map->key_bytes, 1, &walk->bound, NULL);
		walk->index = 0;
	}
	if (!walk->block)
		return NULL;
	walk->key = entry_at(map, walk->block, walk->index);
	return value_of(map, walk->key);
}

void *sch__packed_seek(const struct sch_packed_map *map, const uint8_t *key, size_t len, bool after,
		       struct sch_packed_walk *ret)
{
	*ret = (struct sch_packed_walk){.map = map};
	ret->block = mu_map_seek(&map->blocks, key, len, 0, &ret->bound, NULL);
	if (ret->block)
		ret->index = search(map, ret->block, key, len, after);
	return current(ret);
}

void *sch__packed_next(struct sch_packed_walk *walk)
{
	assert(walk->block);
	walk->index++;
	return current(walk);
}
