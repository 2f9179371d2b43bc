/* query/store/job_states.h: the changes of jobs' states that each entry caused.
 *
 *   index  VIEW_OUTCOME_INDEX, u64 pos, 's' -> sch_changes.job_states
 *
 * The key is purged with its entry. Releases up to 0.5.0 ignore it, and purge it too. */
#ifndef QUERY_STORE_JOB_STATES_H
#define QUERY_STORE_JOB_STATES_H

#include "query/store/store.h"

void view__job_states_put(struct view_batch *b, const struct view_entry *entry);
/* Adds to WB the LIST of a replayed entry, which an earlier release may have applied. */
void view_job_states_restore(struct view *v, rocksdb_writebatch_t *wb, uint64_t pos,
			     const struct mu_buf *list);
/* Appends to OUT a pointer to each Mu__JobStateChange of the entry at POS, decoded in ARENA. 0 or a database error. */
int view_job_states_read(struct view *v, uint64_t pos, struct mu_arena *arena, struct mu_buf *out,
			 struct mu_err *err);

#endif
