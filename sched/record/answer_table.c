/* sched/record/answer_table.c: see answer_table.h. No block is empty, and each has little room to spare. */
#include "sched/record/answer_table.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

enum { KEY_BYTES = 24, NONCE_BYTES = 16, BLOCK_MAX = 64, GROWTH = 4 };

struct block {
	uint32_t count, capacity;
	struct sch_answer *v;
};

static void make_key(uint8_t key[KEY_BYTES], int64_t birth_usec, const uint8_t *nonce)
{
	mu_put_be64(key, (uint64_t)birth_usec);
	memcpy(key + 8, nonce, NONCE_BYTES);
}

static int compare(const struct sch_answer *a, int64_t birth_usec, const uint8_t *nonce)
{
	if (a->birth_usec != birth_usec)
		return (uint64_t)a->birth_usec < (uint64_t)birth_usec ? -1 : 1;
	return memcmp(a->nonce, nonce, NONCE_BYTES);
}

/* The first index whose answer is not before the given one. */
static uint32_t lower_bound(const struct block *b, int64_t birth_usec, const uint8_t *nonce)
{
	uint32_t low = 0, high = b->count;
	if (high && compare(&b->v[high - 1], birth_usec, nonce) < 0)
		return high; /* Most answers come in order. */
	while (low < high) {
		uint32_t middle = (low + high) / 2;
		if (compare(&b->v[middle], birth_usec, nonce) < 0)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

static struct block *block_for(const struct sch_answer_table *table, int64_t birth_usec, const uint8_t *nonce,
			       const uint8_t **ret_bound)
{
	struct block *last = table->last;
	if (!ret_bound && last && compare(&last->v[0], birth_usec, nonce) <= 0)
		return last;
	uint8_t key[KEY_BYTES];
	make_key(key, birth_usec, nonce);
	return mu_map_seek(&table->blocks, key, sizeof(key), 0, ret_bound, NULL);
}

static void set_capacity(struct block *b, uint32_t capacity)
{
	struct sch_answer *v = realloc(b->v, capacity * sizeof(*v));
	if (!v)
		abort();
	b->v = v;
	b->capacity = capacity;
}

static struct block *block_new(struct sch_answer_table *table, const uint8_t bound[KEY_BYTES],
			       uint32_t capacity)
{
	struct block *b = calloc(1, sizeof(*b));
	if (!b)
		abort();
	set_capacity(b, capacity);
	mu_map_put(&table->blocks, bound, KEY_BYTES, b);
	return b;
}

/* Moves the lower half of a full block into a new one. */
static void split(struct sch_answer_table *table, struct block *b)
{
	enum { HALF = BLOCK_MAX / 2 };
	uint8_t bound[KEY_BYTES];
	make_key(bound, b->v[HALF - 1].birth_usec, b->v[HALF - 1].nonce);
	struct block *lower = block_new(table, bound, HALF);
	memcpy(lower->v, b->v, HALF * sizeof(b->v[0]));
	memcpy(b->v, b->v + HALF, HALF * sizeof(b->v[0]));
	lower->count = b->count = HALF;
	set_capacity(b, HALF + GROWTH);
}

struct sch_answer *sch__answers_get(const struct sch_answer_table *table, int64_t birth_usec,
				    const uint8_t nonce[16])
{
	struct block *b = block_for(table, birth_usec, nonce, NULL);
	uint32_t i = b ? lower_bound(b, birth_usec, nonce) : 0;
	return b && i < b->count && compare(&b->v[i], birth_usec, nonce) == 0 ? &b->v[i] : NULL;
}

struct sch_answer *sch__answers_add(struct sch_answer_table *table, int64_t birth_usec,
				    const uint8_t nonce[16])
{
	struct block *b = block_for(table, birth_usec, nonce, NULL);
	if (!b) {
		uint8_t highest[KEY_BYTES];
		memset(highest, 0xff, sizeof(highest));
		b = table->last = block_new(table, highest, GROWTH);
	}
	if (b->count == b->capacity)
		set_capacity(b, b->capacity + GROWTH);
	uint32_t i = lower_bound(b, birth_usec, nonce);
	memmove(b->v + i + 1, b->v + i, (b->count - i) * sizeof(b->v[0]));
	b->v[i] = (struct sch_answer){.birth_usec = birth_usec};
	memcpy(b->v[i].nonce, nonce, NONCE_BYTES);
	table->count++;
	if (++b->count < BLOCK_MAX)
		return &b->v[i];
	split(table, b);
	return sch__answers_get(table, birth_usec, nonce);
}

struct sch_answer *sch__answers_next(const struct sch_answer_table *table, const struct sch_answer *after)
{
	const uint8_t *bound = NULL;
	struct block *b = after ? block_for(table, after->birth_usec, after->nonce, &bound) : NULL;
	if (b && after != &b->v[b->count - 1])
		return &b->v[after - b->v + 1];
	b = mu_map_seek(&table->blocks, bound, bound ? KEY_BYTES : 0, bound != NULL, NULL, NULL);
	return b ? b->v : NULL;
}

static void remove_first_block(struct sch_answer_table *table)
{
	const uint8_t *bound = NULL;
	uint8_t key[KEY_BYTES];
	struct block *b = mu_map_seek(&table->blocks, NULL, 0, 0, &bound, NULL);
	memcpy(key, bound, sizeof(key));
	mu_map_del(&table->blocks, key, sizeof(key));
	table->count -= b->count;
	if (b == table->last)
		table->last = NULL;
	free(b->v);
	free(b);
}

void sch__answers_remove_first(struct sch_answer_table *table)
{
	struct block *b = mu_map_seek(&table->blocks, NULL, 0, 0, NULL, NULL);
	assert(b);
	if (b->count == 1) {
		remove_first_block(table);
		return;
	}
	table->count--;
	memmove(b->v, b->v + 1, --b->count * sizeof(b->v[0]));
}

void sch__answers_done(struct sch_answer_table *table)
{
	while (table->blocks.count)
		remove_first_block(table);
}
