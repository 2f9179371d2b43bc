/* query/store/batch.h: interface of batch.c. */
#ifndef QUERY_STORE_BATCH_H
#define QUERY_STORE_BATCH_H

#include "query/store/store.h"

/* The row as the batch leaves it: 1 found (BYTES borrowed from the batch or from HOLD), 0 absent, or an
 * error. */
int view__row(struct view_batch *b, uint8_t kind, const void *key, size_t len, struct mu_buf *hold,
	      struct mu_view *ret, struct mu_err *err);
struct view_pending_row *view__pending_put(struct view_batch *b, uint8_t kind, const void *key, size_t len,
					   struct mu_view bytes, bool gone);
/* Puts KEY into the index with VALUE, or deletes it if that is NULL. The batch sorts these changes, because RocksDB
 * inserts ascending keys much faster; they follow all others. Both are copied. */
void view__batch_index(struct view_batch *b, struct mu_view key, const struct mu_view *value);
void view__batch_begin(struct view_batch *b, struct view *v, struct view_line *line);
void view__batch_done(struct view_batch *b);
/* Writes the batch with LINE's new tip. */
int view__batch_write(struct view_batch *b, const struct view_tip *tip, struct mu_err *err);
void view__seen(struct view *v); /* lets readers see the present line's tip */
void view__config_changed(struct view *v, struct mu_view config_row);

#endif
