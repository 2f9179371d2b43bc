/* query/check/compact.h: returns the space of purged data to the file system. RocksDB does that only as a side
 * effect of new writes, which a full disk prevents. */
#ifndef QUERY_CHECK_COMPACT_H
#define QUERY_CHECK_COMPACT_H

#include "query/store/view.h"

/* Rewrites the tables, one column family at a time. KEEP_GOING is called every few milliseconds on the calling thread; false
 * cancels the family in hand. Returns false if the call should be repeated: a family was cancelled, or a reader
 * could still see purged data. Blocks. One call at a time, beside the writer. */
bool view_compact(struct view *v, bool (*keep_going)(void *arg), void *arg);

/* Removes the bytes of purged scripts and environments from the files of the view in DIR, which nobody has open. Blocks. */
int view_drop_purged_blobs(const char *dir, struct mu_err *err);

#endif
