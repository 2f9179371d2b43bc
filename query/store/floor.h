/* query/store/floor.h: keeps RocksDB from writing the tables of events and checkpoints a second time.
 *
 * RocksDB rewrites each table that has no table below it, to drop deleted keys and clear sequence numbers. The families that
 * are keyed by position delete nothing until a purge, which is followed by a manual compaction. So for them the rewrite is waste,
 * and RocksDB 7.8 has no option against it. A floor is a tiny table in the last level that lies below all future positions. It
 * holds only the deletions of two keys that never exist, so no reader sees it. */
#ifndef QUERY_STORE_FLOOR_H
#define QUERY_STORE_FLOOR_H

#include "query/store/store.h"

/* Adds the floors that are missing, unless v->has_floors is set. A failure only costs the rewrites, so it is not reported.
 * The caller holds v->writer. */
void view__floors_add(struct view *v);

#endif
