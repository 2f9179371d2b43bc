/* query/store/recent_rows.h: the snapshots of the rows from which queries of the present were last answered. Any thread.
 *
 * A listing asks for its further pages, and for the rows that it refers to, at the position of its first answer. On a busy
 * cluster that position is already past, and would have to be replayed from a checkpoint. A snapshot costs only the rows
 * that have changed since. */
#ifndef QUERY_STORE_RECENT_ROWS_H
#define QUERY_STORE_RECENT_ROWS_H

#include <pthread.h>

#include "query/store/live.h"

enum { RECENT_ROWS_MAX = 32 };

/* Zero-initialize. */
struct recent_rows {
	pthread_mutex_t lock;
	struct recent_snapshot {
		struct live rows;  /* its position is 0 in a free slot */
		int64_t used_msec; /* monotonic */
	} slot[RECENT_ROWS_MAX];
};

/* Keeps a snapshot of ROWS, in place of the least recently used one. */
void recent_rows_keep(struct recent_rows *r, const struct live *rows);
/* RET gets a snapshot for live_done. */
bool recent_rows_find(struct recent_rows *r, uint64_t pos, struct live *ret);
/* Releases those that have not been used for half a minute. */
void recent_rows_expire(struct recent_rows *r);
void recent_rows_clear(struct recent_rows *r);

#endif
