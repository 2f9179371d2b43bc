/* query/store/blob.h: interface of blob.c. */
#ifndef QUERY_STORE_BLOB_H
#define QUERY_STORE_BLOB_H

#include "query/store/keep.h"
#include "query/store/pick.h"
#include "query/store/store.h"

/* Functions with a READ_ERROR set it when the database cannot be read, and leave it alone otherwise. Their result
 * then means nothing, and their batch must not be written. */
bool view__blob_kept(struct view *v, const uint8_t hash[MU_HASH_BYTES], struct mu_err *read_error);
/* A blob came with an entry of USEC; a JOB that names blobs has ended. */
void view__blob_came(struct view_batch *b, const struct mu_hash *hash, struct mu_view bytes, int64_t usec);
void view__blob_used(struct view_batch *b, const struct pick_job *job, struct mu_view row);
/* Notes the ends of use that leave no job record. Called before the rows of ENTRY are replaced. */
int view__blob_note_rows(struct view_batch *b, const struct view_entry *entry, struct mu_err *err);
/* Adds the stamps that those three noted to the batch. Called once, before it is written. */
void view__blob_write_stamps(struct view_batch *b);
/* Takes a stamp over: key and value as 'B' of the index. */
void view__blob_stamp(struct view *v, rocksdb_writebatch_t *wb, struct mu_view key, struct mu_view value,
		      struct mu_err *read_error);

/* For how long blobs are kept, in seconds; 0: for ever. */
struct blob_pace {
	int64_t now_usec;
	int64_t script_sec, environment_sec;
	int64_t brief_sec; /* unless it is 0, this replaces environment_sec */
	bool is_suspended; /* the clock is in doubt: only what no job could use at any time is purged */
};
/* Lets go of some blobs that nobody needs any more, with the writer's lock held. Fills in blobs, due_usec and more of ROUND. */
int view__blob_sweep(struct view *v, const struct blob_pace *pace, struct keep_round *round,
		     struct mu_err *err);

#endif
