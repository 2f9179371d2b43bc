/* query/store/write.c: writes batches to RocksDB, and syncs its write-ahead log.
 *
 * When space returns after a failed write, RocksDB 7.8 can resume with the same log, and then aborts if that is used.
 * So every later write and sync fails too, until the database is opened again. */
#include <string.h>

#include "proto/base/alloc.h"
#include "query/store/store.h"

/* NULL for NULL. */
static char *copy_message(const char *message)
{
	if (!message)
		return NULL;
	return mu_allocated(strdup(message));
}

int view__write(struct view *v, rocksdb_writebatch_t *wb, const char *doing, struct mu_err *err)
{
	/* RocksDB counts every key comparison in thread-local storage, unless told otherwise for each thread. */
	rocksdb_set_perf_level(rocksdb_disable);
	pthread_mutex_lock(&v->log_lock);
	if (!v->log_error)
		rocksdb_write(v->db, v->write, wb, &v->log_error);
	char *message = copy_message(v->log_error);
	pthread_mutex_unlock(&v->log_lock);
	return message ? view__fail_in(v, err, message, doing) : 0;
}

int view_sync(struct view *v, struct mu_err *err)
{
	pthread_mutex_lock(&v->log_lock);
	char *message = copy_message(v->log_error);
	pthread_mutex_unlock(&v->log_lock);
	/* The lock is not held here, because writers must not wait for the disk. So a write that fails in between
	 * goes unnoticed. */
	if (!message)
		rocksdb_flush_wal(v->db, 1, &message);
	return message ? view__fail(err, message, "syncing the query database to disk") : 0;
}
