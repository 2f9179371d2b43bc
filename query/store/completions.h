/* query/store/completions.h: job records in the order in which they were written, for JobCompType.
 *
 * The index is 'C' be64 pos, be32 job, be32 record -> "", kept by hist.c. Every controller derives the same keys
 * from the log, so a cursor is valid on all of them. Records that version 0.1.0 wrote have no key. */
#ifndef QUERY_STORE_COMPLETIONS_H
#define QUERY_STORE_COMPLETIONS_H

#include "query/store/view.h"

enum { VIEW_COMPLETION_KEY_BYTES = 1 + 8 + 8 };

struct view_cursor {
	uint64_t pos, key; /* key: job << 32 | record */
};

struct view_completion {
	struct view_cursor at;
	const Mu__JobRow *job;
};

/* Stores up to MAX records in RET, starting at FROM. Their jobs are in ARENA. Any thread; blocks on the disk. The
 * list has gaps while view_backfill_next is not 0. Returns 0, MU_EIO or MU_ECORRUPT. */
int view_completions(struct view *v, struct view_cursor from, size_t max, struct mu_arena *arena,
		     struct view_completion *ret, size_t *ret_count, struct mu_err *err);

#endif
