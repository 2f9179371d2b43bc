/* query/read/source.h: rows of one moment, whichever: the present out of memory or a RocksDB snapshot, the past
 * out of a State. Room-internal. Owns: where an answer's rows come from. Leaves to others: which rows are wanted. */
#ifndef QUERY_SOURCE_H
#define QUERY_SOURCE_H

#include "query/store/store.h"

struct source {
	struct view *v;
	uint64_t pos;
	int64_t now_usec;
	/* The present. */
	const rocksdb_snapshot_t *snapshot;
	rocksdb_readoptions_t *read;
	struct live live; /* the rows again, at the same position */
	bool has_live;
	/* The past. */
	struct view_past *past;
	bool has_past_rows; /* instead of PAST: LIVE has the rows, but no job indexes */
	bool is_recent;	    /* instead of PAST: LIVE is what the present was, and HAS_LIVE is set */
};

/* Opens the moment AT ("" or NULL: now, "@POS", "=USEC"): 0, MU_EINVAL, MU_ENOENT, MU_ENOTREADY, ... */
int source_open(struct view *v, const char *at, struct source *ret, struct mu_err *err);
/* The same for a reader of rows alone, who uses neither SNAPSHOT nor READ. The present then costs no database
 * access. */
int source_open_rows(struct view *v, const char *at, struct source *ret, struct mu_err *err);
/* The same for the present as PREVIEW (live_view.h) has it, or as the database has it if that is NULL. */
int source_open_preview(struct view *v, const struct live *preview, struct source *ret, struct mu_err *err);
/* Opens the past position AT if query/store/recent_rows.h has it, without SNAPSHOT and READ. */
bool source_open_recent(struct view *v, const char *at, struct source *ret);
void source_close(struct source *s);

/* Gives KIND's rows in key order whose key begins with PREFIX and lies behind AFTER (empty: all). A non-zero
 * return of SINK ends the walk and is returned. Borrowed for the call. */
typedef int (*source_sink)(void *arg, struct mu_view key, struct mu_view row, struct mu_err *err);
int source_each(struct source *s, uint8_t kind, struct mu_view prefix, struct mu_view after, source_sink sink,
		void *arg, struct mu_err *err);
/* One row appended to OUT: 0, MU_ENOENT or an error. */
int source_get(struct source *s, uint8_t kind, struct mu_view key, struct mu_buf *out, struct mu_err *err);

#endif
