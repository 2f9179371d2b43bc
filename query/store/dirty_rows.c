/* query/store/dirty_rows.c: see dirty_rows.h. */
#include "query/store/dirty_rows.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

enum { KEPT_BYTES = 8 * 1024 * 1024 }; /* A checkpoint is due after at most 8,192 changes. */

void dirty_rows_add(struct dirty_rows *d, const struct view_row *row)
{
	size_t key_len = row->key.len + 1U, len = row->gone ? 0 : row->row.len;
	bool kept = d->kept_bytes + len <= KEPT_BYTES;

	if (!kept)
		len = 0;
	uint8_t *bytes = mu_arena_reserve(&d->arena, key_len + len);
	bytes[0] = row->key.kind;
	memcpy(bytes + 1, row->key.bytes, row->key.len);
	if (len)
		memcpy(bytes + key_len, row->row.data, len);
	struct dirty_row change = {{bytes, key_len}, {bytes + key_len, len}, kept, row->gone, d->added++};
	mu_buf_add(&d->list, &change, sizeof change);
	d->kept_bytes += len;
	d->sorted = false;
}

static int compare_keys(struct mu_view a, struct mu_view b)
{
	int order = memcmp(a.data, b.data, MIN(a.len, b.len));

	return order ? order : (a.len > b.len) - (a.len < b.len);
}

static int compare_changes(const void *left, const void *right)
{
	const struct dirty_row *a = left, *b = right;
	int order = compare_keys(a->key, b->key);

	return order ? order : (a->order > b->order) - (a->order < b->order);
}

size_t dirty_rows_sort(struct dirty_rows *d)
{
	struct dirty_row *list = (struct dirty_row *)d->list.data;
	size_t count = d->list.len / sizeof *list, distinct = 0;

	if (d->sorted || !count)
		return count;
	qsort(list, count, sizeof *list, compare_changes);
	for (size_t i = 0; i < count; i++)
		if (i + 1 == count || compare_keys(list[i].key, list[i + 1].key))
			list[distinct++] = list[i];
	d->list.len = distinct * sizeof *list;
	d->sorted = true;
	return distinct;
}

const struct dirty_row *dirty_rows_at(const struct dirty_rows *d, size_t index)
{
	assert(d->sorted && index < d->list.len / sizeof(struct dirty_row));
	return (const struct dirty_row *)d->list.data + index;
}

void dirty_rows_clear(struct dirty_rows *d)
{
	mu_arena_free(&d->arena);
	mu_buf_free(&d->list);
	*d = (struct dirty_rows){0};
}
