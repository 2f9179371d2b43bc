/* query/store/dirty_rows.h: the rows that have changed since the last checkpoint.
 *
 * Changes are appended to an arena and sorted only for the checkpoint. Small allocations would be scattered among the
 * rows for queries, and so cost more the longer the queue is. Not thread-safe. */
#ifndef QUERY_STORE_DIRTY_ROWS_H
#define QUERY_STORE_DIRTY_ROWS_H

#include "query/store/view.h"

struct dirty_row {
	struct mu_view key; /* with the kind in front */
	struct mu_view row;
	bool kept, gone; /* not kept: ROW and GONE must be read from the store */
	size_t order;
};

/* Zero-initialise. */
struct dirty_rows {
	struct mu_arena arena;
	struct mu_buf list; /* of struct dirty_row */
	size_t added, kept_bytes;
	bool sorted;
};

/* Copies ROW. After some megabytes, only keys are kept. */
void dirty_rows_add(struct dirty_rows *d, const struct view_row *row);
/* Leaves the last change of each row, in the order of the keys, and returns their number. */
size_t dirty_rows_sort(struct dirty_rows *d);
/* After dirty_rows_sort. Valid until D changes. */
const struct dirty_row *dirty_rows_at(const struct dirty_rows *d, size_t index);
/* Frees all. D can be used again. */
void dirty_rows_clear(struct dirty_rows *d);

#endif
