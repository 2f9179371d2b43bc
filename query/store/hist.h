/* query/store/hist.h: interface of hist.c. */
#ifndef QUERY_STORE_HIST_H
#define QUERY_STORE_HIST_H

#include "query/store/store.h"

struct pick_job;

/* Number of the record that the job's present or last run has or will have. */
uint32_t view__record(const struct pick_job *job);
/* The encoded JobRow in a record's stored VALUE; empty if it has none. */
struct mu_view view__record_job(struct mu_view value);
/* Appends to an encoded JobRow what makes nodes and exit of a run before count for nothing. */
void view__clear_run(struct mu_buf *job);
/* A job ID above which no record is stored; UINT32_MAX if that cannot be found quickly. The caller holds the writer's lock. */
uint32_t view__hist_highest_job(struct view *v);
/* No job above HIGHEST_JOB had a record before the batch. UINT32_MAX is always right, and costs a read for each record. */
int view__hist(struct view_batch *b, const struct view_entry *entry, uint32_t highest_job,
	       struct mu_err *err);
/* Brings the indexes of format 1 to this one's. */
int view__hist_reindex(struct view *v, struct mu_err *err);
int view__hist_take(struct view *v, struct mu_view key, struct mu_view value, struct mu_err *err);
size_t view__index_key(uint8_t *out, uint8_t kind, struct mu_view name, int64_t usec, uint32_t job,
		       uint32_t record);

/* Writes (PUT) or removes the index entries of a record that the entry at POS wrote first. */
void view__index_record(struct view_batch *b, const struct pick_job *job, uint32_t id, uint32_t record,
			uint64_t pos, bool put);

/* A record and its index entries are let go; 0 (also where it is not there) or an error. */
int view__hist_drop(struct view *v, rocksdb_writebatch_t *wb, const uint8_t key[8], struct mu_err *err);
/* Its steps are let go. */
int view__hist_strip(struct view *v, rocksdb_writebatch_t *wb, const uint8_t key[8], struct mu_err *err);

/* A job that gave nodes back has its accounts from then on in a record that begins there. */
void view__begin_resized(struct mu_buf *job, const struct pick_job *face);

#endif
