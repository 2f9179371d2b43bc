/* query/store/burst.h: which batches go to RocksDB's write-ahead log, and how the others reach the disk.
 *
 * The write-ahead log repeats the Raft log. So in a burst, which is a time of much writing, batches skip it. They reach the
 * files when RocksDB flushes, which it does for all column families at once. Three rules keep the files at the end of some batch:
 *
 *   1. Once a batch has skipped the log, so do all later ones, until all are flushed. Replaying the log would leave a gap otherwise.
 *   2. No burst overlaps the opening of a reader, which could get the tables from before a flush and the log from after it.
 *   3. No burst overlaps a backup or a manual compaction. In RocksDB 7.8, their flushes choose the families before they stop
 *      the writer, and can miss one (RocksDB pull request 11148).
 *
 * Readers may be other processes. So the writer and the readers raise flags, which are shared locks on two bytes of the
 * directory. Each side raises its own flag before it looks at the other's. */
#ifndef QUERY_STORE_BURST_H
#define QUERY_STORE_BURST_H

#include "query/store/store.h"

/* Of the family meta. A flush is started by filling it. */
enum { VIEW_META_BUFFER_BYTES = 2 * 1024 * 1024 };

/* During a burst, blocks until all that was written before the call is in tables. Writers go on meanwhile. Any thread. */
int view__burst_flush(struct view *v, struct mu_err *err);
/* Ends a burst in the database in DIR, whichever process writes it, and prevents another until view_burst_readmit gets
 * *RET_FD. That is -1 if DIR cannot be opened. Blocks for a flush. 0, or MU_EBUSY if the writer does not respond. */
int view_burst_exclude(const char *dir, int *ret_fd, struct mu_err *err);
void view_burst_readmit(int fd); /* -1 is accepted */
/* Flushes a burst, and frees what view_allow_bursts made. Nothing may be written afterwards. */
void view__burst_close(struct view *v);

#endif
