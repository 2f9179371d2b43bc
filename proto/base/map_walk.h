/* proto/base/map_walk.h: iterates over a map in key order, in constant time per entry on average.
 * The map must not change during the iteration. Implemented in map.c. */
#ifndef PROTO_BASE_MAP_WALK_H
#define PROTO_BASE_MAP_WALK_H

#include "proto/base/map.h"

enum { MU_MAP_MAX_HEIGHT = 64 };

struct mu_map_walk {
	const struct mu_map_node *pending[MU_MAP_MAX_HEIGHT];
	int depth;
};

/* Positions WALK before the first entry whose key is FROM or more. Of longer keys, the first 8 bytes count. */
void mu_map_walk_from_u64(struct mu_map_walk *walk, const struct mu_map *map, uint64_t from);
/* Returns the next value and its key, or NULL at the end. */
void *mu_map_walk_next_u64(struct mu_map_walk *walk, uint64_t *ret_key);
/* The value that the next call will return. */
void *mu_map_walk_peek(const struct mu_map_walk *walk);

#endif
