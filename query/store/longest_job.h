/* query/store/longest_job.h: the longest time from a job's submission to its end.
 *
 * History is indexed by end time, so this bounds how far past a window a query must read. */
#ifndef QUERY_STORE_LONGEST_JOB_H
#define QUERY_STORE_LONGEST_JOB_H

#include "query/store/store.h"

/* Adds USEC to WB if it exceeds v->life_usec. The caller updates that field after writing. */
void view__longest_job_put(struct view *v, rocksdb_writebatch_t *wb, int64_t usec);

/* Loads v->life_usec. Version 0.1.0 could store too small a value, so the first writer checks all records. */
int view__longest_job_open(struct view *v, struct mu_err *err);

#endif
