/* sched/record/packed_map.h: an ordered map from keys of one length to pointers, for indexes of all jobs.
 *
 * Entries lie side by side in sorted blocks, so an entry takes about 3 bytes beside its key and value, where one of
 * mu_map takes 32 to 47. Keys sort as in mu_map. Values are borrowed. Aborts when out of memory. */
#ifndef SCHED_RECORD_PACKED_MAP_H
#define SCHED_RECORD_PACKED_MAP_H

#include <stdbool.h>

#include "proto/base/map.h"

enum { SCH_PACKED_KEY_MAX = 32 };

/* Set KEY_BYTES, and leave the rest zero. */
struct sch_packed_map {
	size_t key_bytes, count;
	struct mu_map blocks; /* the highest key that a block may hold -> the block */
	/* The block without an upper bound, or NULL. Most keys are added there. */
	struct sch_packed_block *last;
};

/* A position in a map. It is valid until the map changes. */
struct sch_packed_walk {
	const uint8_t *key; /* of the entry that was returned last */
	const struct sch_packed_map *map;
	const struct sch_packed_block *block;
	const uint8_t *bound;
	uint32_t index;
};

/* Inserts or replaces. VALUE must not be NULL. */
void sch__packed_put(struct sch_packed_map *map, const uint8_t *key, void *value);
void *sch__packed_get(const struct sch_packed_map *map, const uint8_t *key); /* NULL when absent */
void sch__packed_remove(struct sch_packed_map *map, const uint8_t *key);     /* KEY may be absent */
void sch__packed_clear(struct sch_packed_map *map);

/* The value of the first entry whose key is not less than KEY, or with AFTER greater. KEY may have any length, and
 * LEN 0 finds the first entry. NULL if there is none. */
void *sch__packed_seek(const struct sch_packed_map *map, const uint8_t *key, size_t len, bool after,
		       struct sch_packed_walk *ret);
/* The value of the next entry, or NULL at the end. The previous call must have found one. */
void *sch__packed_next(struct sch_packed_walk *walk);

#endif
