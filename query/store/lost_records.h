/* query/store/lost_records.h: finds and writes the job records that a replayed entry should have left.
 *
 * Releases up to 0.5.0 did not know interim rows (sched/interim_rows.h), and so dropped some records. The database
 * notes the position up to which that cannot have happened. Those releases do not advance it, also after a rollback. */
#ifndef QUERY_STORE_LOST_RECORDS_H
#define QUERY_STORE_LOST_RECORDS_H

#include "query/store/store.h"

struct view_record_count {
	uint64_t missing;
	uint64_t late_steps; /* reports of steps that came after the entry of a restored record */
	uint32_t first_job;  /* of a missing record */
};

/* Adds to COUNT the records that ENTRY writes, and that V neither has nor has purged. With RESTORE they are written,
 * beside the writer. Any thread. Returns 0 or an error of the database. */
int view_records_check(struct view *v, const struct view_entry *entry, bool restore,
		       struct view_record_count *count, struct mu_err *err);

/* The positions that an earlier release may have applied, and that have not been checked since. False if there are none. */
bool view_records_unchecked(struct view *v, uint64_t *ret_from, uint64_t *ret_to);
/* Writes and clears WB. Unless POS is 0, that write also notes that the records up to POS have been restored. */
int view_records_checked(struct view *v, rocksdb_writebatch_t *wb, uint64_t pos, struct mu_err *err);

int view__records_open(struct view *v, struct mu_err *err);
/* WB applies the entries up to POS. The caller holds the writer's lock. */
void view__records_applied(struct view *v, rocksdb_writebatch_t *wb, uint64_t pos);

#endif
