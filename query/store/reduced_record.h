/* Reduces the record of a finished job to what the usage reports need (MusterKeepJobDetails). */
#ifndef QUERY_STORE_REDUCED_RECORD_H
#define QUERY_STORE_REDUCED_RECORD_H

#include "query/store/store.h"

/* Appends to OUT the stored RECORD without the requests and texts of its job and steps, and with the flag VIEW_HIST_REDUCED. */
void view__record_reduced(struct mu_view record, struct mu_buf *out);
/* Adds that version of the record under KEY to WB. A record that is not there is no error. The caller holds the writer's lock. */
int view__record_reduce(struct view *v, rocksdb_writebatch_t *wb, const uint8_t key[8], struct mu_err *err);

#endif
