/* query/store/tree.c: a treap with path copying. A node may be changed in place if it and all nodes above it
 * have one reference, so every change takes ownership from the root down. */
#include "query/store/tree.h"

#include <assert.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/alloc.h"

enum { CACHE_LINE_BYTES = 64, PREFETCH_BYTES = 5 * CACHE_LINE_BYTES };
enum { EXPONENT_BITS = 5, FRACTION_BITS = 9, KEY_LEN_BITS = 9 };

struct tree_bytes {
	atomic_uint references;
	uint32_t len;
	uint8_t data[];
};

struct tree_node {
	struct tree_node *child[2];
	union {
		struct tree_bytes *value;
		uint64_t number;
	};
	atomic_uint references;
	uint32_t key_len : KEY_LEN_BITS;
	uint32_t has_value : 1;
	uint32_t priority : EXPONENT_BITS + FRACTION_BITS;
	uint8_t key[];
};

static struct tree_bytes *tree_bytes_new(struct mu_view bytes)
{
	assert(bytes.len <= UINT32_MAX);
	struct tree_bytes *value = mu_malloc(sizeof *value + bytes.len);
	*value = (struct tree_bytes){.references = 1, .len = (uint32_t)bytes.len};
	if (bytes.len)
		memcpy(value->data, bytes.data, bytes.len);
	return value;
}

static void tree_bytes_release(struct tree_bytes *bytes)
{
	if (bytes && atomic_fetch_sub(&bytes->references, 1) == 1)
		free(bytes);
}

static struct tree_node *node_retain(struct tree_node *n)
{
	if (n)
		atomic_fetch_add(&n->references, 1);
	return n;
}

static void node_release(struct tree_node *n)
{
	if (!n || atomic_fetch_sub(&n->references, 1) != 1)
		return;
	node_release(n->child[0]);
	node_release(n->child[1]);
	if (n->has_value)
		tree_bytes_release(n->value);
	free(n);
}

static struct mu_view key_of(const struct tree_node *n)
{
	return (struct mu_view){n->key, n->key_len};
}

static struct tree_node *node_new(struct mu_view key, uint32_t priority)
{
	assert(key.len && key.len < 1 << KEY_LEN_BITS);
	size_t bytes = offsetof(struct tree_node, key) + key.len;
	struct tree_node *n = mu_malloc(bytes < sizeof *n ? sizeof *n : bytes);
	*n = (struct tree_node){.references = 1, .priority = priority, .key_len = (uint16_t)key.len};
	memcpy(n->key, key.data, key.len);
	return n;
}

/* Replaces the node at LINK by a copy. */
static struct tree_node *node_replace(struct tree_node **link)
{
	struct tree_node *old = *link, *n = node_new(key_of(old), old->priority);
	n->child[0] = node_retain(old->child[0]);
	n->child[1] = node_retain(old->child[1]);
	n->has_value = old->has_value;
	if (old->has_value) {
		n->value = old->value;
		atomic_fetch_add(&n->value->references, 1);
	} else {
		n->number = old->number;
	}
	node_release(old);
	return *link = n;
}

/* Makes the node at LINK changeable, by copying it if a snapshot shares it. */
static inline struct tree_node *node_own(struct tree_node **link)
{
	if (atomic_load(&(*link)->references) == 1)
		return *link;
	return node_replace(link);
}

/* Keys are a few bytes long, so this is faster than a call of memcmp. */
static int compare(struct mu_view key, const struct tree_node *n)
{
	size_t common = key.len < n->key_len ? key.len : n->key_len, i = 0;
	while (i + 4 <= common && memcmp(key.data + i, n->key + i, 4) == 0)
		i += 4;
	for (; i < common; i++)
		if (key.data[i] != n->key[i])
			return key.data[i] - n->key[i];
	return (key.len > n->key_len) - (key.len < n->key_len);
}

/* Lifts the child on SIDE above the node at LINK. Both are owned. */
static void rotate(struct tree_node **link, int side)
{
	struct tree_node *parent = *link, *child = parent->child[side];
	parent->child[side] = child->child[!side];
	child->child[!side] = parent;
	*link = child;
}

/* SplitMix64: priorities do not depend on keys, which users choose. A priority is a floating-point number, with
 * the leading zeros of a random number as its exponent. So its few bits also order the rare nodes near the root. */
static uint32_t draw_priority(struct tree *t)
{
	uint64_t x = ++t->draws * 0x9e3779b97f4a7c15u;
	x = (x ^ x >> 30) * 0xbf58476d1ce4e5b9u;
	x = (x ^ x >> 27) * 0x94d049bb133111ebu;
	uint32_t exponent = (uint32_t)__builtin_clz((uint32_t)(x >> 32) | 1);
	return exponent << FRACTION_BITS | (uint32_t)(x >> 16) % (1 << FRACTION_BITS);
}

/* The changeable node of KEY, created if there is none. */
static struct tree_node *node_for(struct tree *t, struct tree_node **link, const struct mu_view *key)
{
	if (!*link)
		return *link = node_new(*key, draw_priority(t));
	int order = compare(*key, *link);
	if (order == 0)
		return node_own(link);
	struct tree_node *n = node_own(link);
	struct tree_node *found = node_for(t, &n->child[order > 0], key);
	if (n->child[order > 0]->priority > n->priority)
		rotate(link, order > 0);
	return found;
}

static bool is_above_all(const struct tree *t, struct mu_view key)
{
	const struct tree_node *n = t->root;
	while (n && n->child[1])
		n = n->child[1];
	return !n || compare(key, n) > 0;
}

/* Like node_for, for a key above all others, as when rows are loaded. It needs no comparison and no rotation. */
static struct tree_node *node_append(struct tree *t, struct mu_view key)
{
	struct tree_node *n = node_new(key, draw_priority(t)), **link = &t->root;
	while (*link && (*link)->priority >= n->priority)
		link = &node_own(link)->child[1];
	n->child[0] = *link;
	return *link = n;
}

struct tree tree_snapshot(const struct tree *t)
{
	return (struct tree){node_retain(t->root), t->draws};
}

void tree_done(struct tree *t)
{
	node_release(t->root);
	t->root = NULL;
}

void tree_put_bytes(struct tree *t, struct mu_view key, struct mu_view bytes)
{
	struct tree_bytes *value = tree_bytes_new(bytes);
	struct tree_node *n = is_above_all(t, key) ? node_append(t, key) : node_for(t, &t->root, &key);
	if (n->has_value)
		tree_bytes_release(n->value);
	n->has_value = true;
	n->value = value;
}

void tree_change_bits(struct tree *t, struct mu_view key, uint64_t set, uint64_t clear)
{
	struct tree_node *n = node_for(t, &t->root, &key);
	assert(!n->has_value);
	n->number = (n->number | set) & ~clear;
	if (!n->number)
		tree_remove(t, key);
}

void tree_remove(struct tree *t, struct mu_view key)
{
	struct tree_node **link = &t->root;
	for (int order; *link && (order = compare(key, node_own(link))) != 0;)
		link = &(*link)->child[order > 0];
	struct tree_node *n = *link;
	if (!n)
		return;
	while (n->child[0] && n->child[1]) {
		int side = n->child[1]->priority > n->child[0]->priority;
		node_own(&n->child[side]);
		rotate(link, side);
		link = &(*link)->child[!side];
	}
	*link = n->child[n->child[0] == NULL];
	n->child[0] = n->child[1] = NULL;
	node_release(n);
}

static struct tree_item item_of(const struct tree_node *n)
{
	struct tree_item item = {.key = key_of(n)};
	if (!n->has_value)
		item.number = n->number;
	else
		item.bytes = (struct mu_view){n->value->data, n->value->len};
	return item;
}

static const struct tree_node *search(const struct tree *t, struct mu_view key, bool exact)
{
	const struct tree_node *above = NULL;
	for (const struct tree_node *n = t->root; n;) {
		int order = compare(key, n);
		if (order == 0)
			return n;
		above = order < 0 ? n : above;
		n = n->child[order > 0];
	}
	return exact ? NULL : above;
}

bool tree_get(const struct tree *t, struct mu_view key, struct tree_item *ret)
{
	const struct tree_node *n = search(t, key, true);
	if (n)
		*ret = item_of(n);
	return n != NULL;
}

bool tree_first(const struct tree *t, struct mu_view from, struct tree_item *ret)
{
	const struct tree_node *n = search(t, from, false);
	if (n)
		*ret = item_of(n);
	return n != NULL;
}

static int walk(const struct tree_node *n, struct mu_view from,
		int (*visit)(void *, const struct tree_item *), void *arg)
{
	for (; n; n = n->child[1]) {
		if (compare(from, n) > 0)
			continue;
		/* Rows are scattered in memory, and a listing would mostly wait for them. */
		__builtin_prefetch(n->child[1]);
		__builtin_prefetch((const void *)((uintptr_t)n + CACHE_LINE_BYTES));
		for (size_t at = 0; n->has_value && at < PREFETCH_BYTES; at += CACHE_LINE_BYTES)
			__builtin_prefetch((const void *)((uintptr_t)n->value + at));
		int code = walk(n->child[0], from, visit, arg);
		if (code)
			return code;
		struct tree_item item = item_of(n);
		code = visit(arg, &item);
		if (code)
			return code;
		from.len = 0; /* Everything to the right is in range. */
	}
	return 0;
}

int tree_walk(const struct tree *t, struct mu_view from,
	      int (*visit)(void *arg, const struct tree_item *item), void *arg)
{
	return walk(t->root, from, visit, arg);
}
