/* base/map.c: the ordered map, an AVL tree whose shape follows from the sequence of puts and deletes alone.
 * See map.h. Height is at most 1.44 log2(n), so 64 levels hold more than can exist. */
#include "proto/base/map.h"
#include "proto/base/map_walk.h"

#include <assert.h>
#include <endian.h>
#include <stdlib.h>
#include <string.h>

enum { MAX_HEIGHT = MU_MAP_MAX_HEIGHT };
/* A walk fetches so much of each value ahead of its use: the longest walks are over jobs. */
enum { CACHE_LINE = 64, PREFETCH_BYTES = 4 * CACHE_LINE };

enum { HEAD_BYTES = 8 };

struct mu_map_node {
	struct mu_map_node *child[2];
	void *value;
	uint32_t len;
	int32_t height;
	uint8_t key[]; /* filled up with zeros to HEAD_BYTES */
};

/* The way from the root to a node: each element is the link that leads to the next node. */
struct path {
	struct mu_map_node **link[MAX_HEIGHT];
	int depth;
};

/* The first bytes of a key as a number, which decides most comparisons. */
static inline uint64_t head_of(const uint8_t *key, size_t len)
{
	uint64_t head = 0;
	if (len >= HEAD_BYTES)
		return mu_get_be64(key);
	if (len >= 4)
		return (uint64_t)mu_get_be32(key) << 32 | (uint64_t)mu_get_be32(key + len - 4) << (64 - 8 * len);
	for (size_t i = 0; i < len; i++)
		head |= (uint64_t)key[i] << (56 - 8 * i);
	return head;
}

/* Keys are short, so a call of memcmp would cost more than the comparison. */
static inline int compare(uint64_t a_head, const uint8_t *a, size_t a_len, const struct mu_map_node *n)
{
	uint64_t head = mu_get_be64(n->key);
	if (a_head != head)
		return a_head < head ? -1 : 1;
	size_t common = a_len < n->len ? a_len : n->len, i = HEAD_BYTES;
	for (; i + 8 <= common; i += 8) {
		uint64_t x = mu_get_be64(a + i), y = mu_get_be64(n->key + i);
		if (x != y)
			return x < y ? -1 : 1;
	}
	if (i + 4 <= common) {
		uint32_t x = mu_get_be32(a + i), y = mu_get_be32(n->key + i);
		if (x != y)
			return x < y ? -1 : 1;
		i += 4;
	}
	for (; i < common; i++)
		if (a[i] != n->key[i])
			return a[i] < n->key[i] ? -1 : 1;
	return a_len < n->len ? -1 : a_len > n->len;
}

static int height(const struct mu_map_node *n)
{
	return n ? n->height : 0;
}

static void measure(struct mu_map_node *n)
{
	int l = height(n->child[0]), r = height(n->child[1]);
	n->height = (l > r ? l : r) + 1;
}

static struct mu_map_node *rotate(struct mu_map_node *n, int up)
{
	struct mu_map_node *top = n->child[up];
	n->child[up] = top->child[!up];
	top->child[!up] = n;
	measure(n);
	measure(top);
	return top;
}

static struct mu_map_node *balance(struct mu_map_node *n)
{
	measure(n);
	int lean = height(n->child[1]) - height(n->child[0]);
	if (lean >= -1 && lean <= 1)
		return n;
	int up = lean > 0;
	struct mu_map_node *c = n->child[up];
	if (height(c->child[!up]) > height(c->child[up]))
		n->child[up] = rotate(c, !up);
	return rotate(n, up);
}

static void balance_path(struct path *path)
{
	while (path->depth > 0) {
		struct mu_map_node **link = path->link[--path->depth];
		int before = (*link)->height;
		*link = balance(*link);
		if ((*link)->height == before)
			return; /* Nothing above depends on more than this height. */
	}
}

static void push(struct path *path, struct mu_map_node **link)
{
	assert(path->depth < MAX_HEIGHT);
	path->link[path->depth++] = link;
}

/* Walks to KEY; returns the link that holds it or where it belongs. PATH gets every link above. */
static struct mu_map_node **descend(struct mu_map *map, const void *key, size_t len, struct path *path)
{
	struct mu_map_node **link = &map->root;
	uint64_t head = head_of(key, len);
	path->depth = 0;
	while (*link) {
		int c = compare(head, key, len, *link);
		if (!c)
			break;
		push(path, link);
		link = &(*link)->child[c > 0];
	}
	return link;
}

void *mu_map_put(struct mu_map *map, const void *key, size_t len, void *value)
{
	assert(value);
	assert(len <= UINT32_MAX);
	struct path path;
	struct mu_map_node **link = descend(map, key, len, &path);
	if (*link) {
		void *former = (*link)->value;
		(*link)->value = value;
		return former;
	}
	struct mu_map_node *n = malloc(sizeof(*n) + (len > HEAD_BYTES ? len : HEAD_BYTES));
	if (!n)
		abort();
	*n = (struct mu_map_node){.value = value, .len = (uint32_t)len, .height = 1};
	memset(n->key, 0, HEAD_BYTES);
	if (len)
		memcpy(n->key, key, len);
	*link = n;
	map->count++;
	balance_path(&path);
	return NULL;
}

void *mu_map_get(const struct mu_map *map, const void *key, size_t len)
{
	const struct mu_map_node *n = map->root;
	uint64_t head = head_of(key, len);
	while (n) {
		int c = compare(head, key, len, n);
		if (!c)
			return n->value;
		n = n->child[c > 0];
	}
	return NULL;
}

void *mu_map_del(struct mu_map *map, const void *key, size_t len)
{
	struct path path;
	struct mu_map_node **link = descend(map, key, len, &path);
	struct mu_map_node *gone = *link;
	if (!gone)
		return NULL;
	if (gone->child[0] && gone->child[1]) {
		/* The successor takes the place; its own place is taken by its right child. */
		int at = path.depth;
		push(&path, link);
		struct mu_map_node **down = &gone->child[1];
		while ((*down)->child[0]) {
			push(&path, down);
			down = &(*down)->child[0];
		}
		struct mu_map_node *next = *down;
		*down = next->child[1];
		next->child[0] = gone->child[0];
		next->child[1] = gone->child[1];
		next->height = gone->height;
		*link = next;
		if (path.depth > at + 1)
			path.link[at + 1] = &next->child[1]; /* It pointed into the node that goes. */
	} else {
		*link = gone->child[0] ? gone->child[0] : gone->child[1];
	}
	balance_path(&path);
	void *value = gone->value;
	free(gone);
	map->count--;
	return value;
}

void *mu_map_seek(const struct mu_map *map, const void *key, size_t len, int after, const uint8_t **ret_key,
		  size_t *ret_len)
{
	const struct mu_map_node *n = map->root, *found = NULL;
	uint64_t head = key ? head_of(key, len) : 0;
	while (n) {
		int c = key ? compare(head, key, len, n) : -1;
		if (c < 0 || (c == 0 && !after)) {
			found = n;
			n = n->child[0];
		} else {
			n = n->child[1];
		}
	}
	if (!found)
		return NULL;
	if (ret_key)
		*ret_key = found->key;
	if (ret_len)
		*ret_len = found->len;
	return found->value;
}

void mu_map_clear(struct mu_map *map)
{
	if (!map)
		return;
	struct mu_map_node *n = map->root;
	while (n) { /* Each left subtree is rotated up until there is none: no recursion, no stack. */
		struct mu_map_node *l = n->child[0];
		if (l) {
			n->child[0] = l->child[1];
			l->child[1] = n;
			n = l;
		} else {
			struct mu_map_node *r = n->child[1];
			free(n);
			n = r;
		}
	}
	*map = (struct mu_map){0};
}

void *mu_map_put_u64(struct mu_map *map, uint64_t key, void *value)
{
	uint8_t k[8];
	mu_put_be64(k, key);
	return mu_map_put(map, k, sizeof(k), value);
}

void *mu_map_get_u64(const struct mu_map *map, uint64_t key)
{
	uint8_t k[8];
	mu_put_be64(k, key);
	return mu_map_get(map, k, sizeof(k));
}

void *mu_map_del_u64(struct mu_map *map, uint64_t key)
{
	uint8_t k[8];
	mu_put_be64(k, key);
	return mu_map_del(map, k, sizeof(k));
}

void *mu_map_next_u64(const struct mu_map *map, uint64_t from, uint64_t *ret_key)
{
	uint8_t k[8];
	const uint8_t *found;
	size_t len;
	mu_put_be64(k, from);
	void *value = mu_map_seek(map, k, sizeof(k), 0, &found, &len);
	if (!value)
		return NULL;
	assert(len == sizeof(k));
	if (ret_key)
		*ret_key = mu_get_be64(found);
	return value;
}

void mu_map_walk_from_u64(struct mu_map_walk *walk, const struct mu_map *map, uint64_t from)
{
	walk->depth = 0;
	for (const struct mu_map_node *n = map->root; n;) {
		assert(n->len >= sizeof(from));
		int before = mu_get_be64(n->key) < from;
		if (!before)
			walk->pending[walk->depth++] = n;
		n = n->child[before];
	}
}

void *mu_map_walk_next_u64(struct mu_map_walk *walk, uint64_t *ret_key)
{
	if (!walk->depth)
		return NULL;
	const struct mu_map_node *next = walk->pending[--walk->depth];
	for (const struct mu_map_node *n = next->child[1]; n; n = n->child[0]) {
		walk->pending[walk->depth++] = n;
		for (size_t at = 0; at < PREFETCH_BYTES; at += CACHE_LINE)
			__builtin_prefetch((const char *)n->value + at);
		__builtin_prefetch(n->child[1]);
	}
	*ret_key = mu_get_be64(next->key);
	return next->value;
}

void *mu_map_walk_peek(const struct mu_map_walk *walk)
{
	return walk->depth ? walk->pending[walk->depth - 1]->value : NULL;
}

void *mu_map_put_str(struct mu_map *map, const char *key, void *value)
{
	return mu_map_put(map, key, strlen(key), value);
}

void *mu_map_get_str(const struct mu_map *map, const char *key)
{
	return mu_map_get(map, key, strlen(key));
}

void *mu_map_del_str(struct mu_map *map, const char *key)
{
	return mu_map_del(map, key, strlen(key));
}

void mu_put_be32(uint8_t *p, uint32_t v)
{
	v = htobe32(v);
	memcpy(p, &v, sizeof(v));
}

void mu_put_be64(uint8_t *p, uint64_t v)
{
	v = htobe64(v);
	memcpy(p, &v, sizeof(v));
}

uint32_t mu_get_be32(const uint8_t *p)
{
	uint32_t v;
	memcpy(&v, p, sizeof(v));
	return be32toh(v);
}

uint64_t mu_get_be64(const uint8_t *p)
{
	uint64_t v;
	memcpy(&v, p, sizeof(v));
	return be64toh(v);
}
