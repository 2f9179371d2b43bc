/* query/store/live_view.h: keeps a database's rows in memory (live.h) equal to those in RocksDB.
 *
 * A database that is open read-only has none. Unless they say otherwise, the functions belong to the holder of the
 * writer's lock, who may also read view.live directly. */
#ifndef QUERY_STORE_LIVE_VIEW_H
#define QUERY_STORE_LIVE_VIEW_H

#include "query/store/store.h"

/* Reads all rows of a database that has just been opened. */
int view__live_load(struct view *v, struct mu_err *err);
/* After the rows of ENTRY were written. */
void view__live_apply(struct view *v, const struct view_entry *entry);
/* After all rows were replaced by those of ALL. */
void view__live_replace(struct view *v, const struct view_entry *all);
/* Any thread. Release it with live_done. */
struct live view__live_snapshot(struct view *v);

/* A preview is a copy of the rows that also has entries which are not written yet. It shares all other rows with the
 * database. Any one thread at a time may use it. It starts as zero, and is released with live_done. */

/* Replaces PREVIEW by the database's rows, unless it is ahead of them. */
void view_preview_refresh(struct view *v, struct live *preview);
/* Adds ENTRY if it is the next one. An entry that changes the configuration is never added, because PrivateData takes
 * effect when it is written. */
void view_preview_add(struct live *preview, const struct view_entry *entry);

#endif
