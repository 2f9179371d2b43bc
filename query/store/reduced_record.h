/* Reduces the record of a finished job to what the usage reports need (MusterKeepJobDetails). */
#ifndef QUERY_STORE_REDUCED_RECORD_H
#define QUERY_STORE_REDUCED_RECORD_H

#include "query/store/store.h"

/* Adds to WB a version of the record under KEY that lacks its steps, its request and its texts, and has the flag
 * VIEW_HIST_REDUCED. A record that is not there is no error. The caller holds the writer's lock. */
int view__record_reduce(struct view *v, rocksdb_writebatch_t *wb, const uint8_t key[8], struct mu_err *err);

#endif
