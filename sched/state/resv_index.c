/* sched/state/resv_index.c: see resv_index.h. */
#include "sched/state/resv_index.h"

#include <stdlib.h>

static int compare_entries(const void *a, const void *b)
{
	const struct sch_resv_entry *x = a, *y = b;

	if (x->start_usec != y->start_usec)
		return x->start_usec < y->start_usec ? -1 : 1;
	return strcmp(x->resv->row->name, y->resv->row->name);
}

struct sch_resv_index *sch__resv_index(const struct sch_state *st)
{
	struct sch_resv_index *index = st->scratch->resv_index;
	const uint8_t *key = NULL;
	size_t len = 0;

	if (index)
		return index;
	index = calloc(1, sizeof(*index) + st->resvs.count * sizeof(index->entry[0]));
	if (!index)
		abort();
	for (const struct sch_resv *r = mu_map_seek(&st->resvs, NULL, 0, 0, &key, &len); r;
	     r = mu_map_seek(&st->resvs, key, len, 1, &key, &len)) {
		const Mu__ReservationRow *row = r->row;
		bool floats = row->flags & RESV_FLAG_TIME_FLOAT;

		index->entry[index->count++] =
		    (struct sch_resv_entry){floats ? INT64_MIN : row->start_usec, r};
		if (row->n_cores)
			index->has_cores = true;
		if (row->licenses && *row->licenses)
			index->has_licenses = true;
		if (row->active && row->flags & RESV_FLAG_MAGNETIC)
			index->has_active_magnetic = true;
	}
	qsort(index->entry, index->count, sizeof(index->entry[0]), compare_entries);
	st->scratch->resv_index = index;
	return index;
}

uint32_t sch__resvs_before(const struct sch_state *st, int64_t until_usec)
{
	const struct sch_resv_index *index = sch__resv_index(st);
	uint32_t low = 0, high = index->count;

	while (low < high) {
		uint32_t middle = low + (high - low) / 2;

		if (index->entry[middle].start_usec < until_usec)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}
