/* query/store/tree.h: an ordered map in memory whose snapshots cost one reference count.
 *
 * It is a treap with shared nodes. A change copies the nodes on its path that a snapshot still uses and
 * changes the others in place, in expected O(log n). One thread at a time changes a tree or takes a snapshot
 * of it. Snapshots are read and released on any thread, without a lock. Aborts when memory runs out. */
#ifndef QUERY_STORE_TREE_H
#define QUERY_STORE_TREE_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/base/buf.h"

/* Zero is an empty tree. A key holds bytes or a number. */
struct tree {
	struct tree_node *root;
	uint64_t draws; /* of node priorities */
};

/* Borrowed from the tree, until it is changed or released. */
struct tree_item {
	struct mu_view key, bytes;
	uint64_t number;
};

struct tree tree_snapshot(const struct tree *t);
void tree_done(struct tree *t);

/* KEY has at most 511 bytes. KEY and BYTES are copied. */
void tree_put_bytes(struct tree *t, struct mu_view key, struct mu_view bytes);
/* Sets, then clears bits of the key's number. The key exists while its number is not 0. */
void tree_change_bits(struct tree *t, struct mu_view key, uint64_t set, uint64_t clear);
void tree_remove(struct tree *t, struct mu_view key);

bool tree_get(const struct tree *t, struct mu_view key, struct tree_item *ret);
/* The first item whose key is not less than FROM. Keys sort as by memcmp, shorter ones first. */
bool tree_first(const struct tree *t, struct mu_view from, struct tree_item *ret);
/* Visits the items from FROM on, in order. A result other than 0 ends the walk and is returned. */
int tree_walk(const struct tree *t, struct mu_view from,
	      int (*visit)(void *arg, const struct tree_item *item), void *arg);

#endif
