/* query/store/burst.c: see burst.h. */
#include "query/store/burst.h"

#include <assert.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum {
	/* A burst begins with BEGIN_BYTES within one period, and ends after a period with less than END_BYTES. A busy
	 * projector gathers entries for up to a second, so the period is longer than that. */
	PERIOD_MSEC = 1500,
	BEGIN_BYTES = 2 * 1024 * 1024,
	END_BYTES = 256 * 1024,
	WATCH_MSEC = 50,
	POLL_MSEC = 5,
	EXCLUDE_SEC = 60,
	PERSISTED_TIER = 2 /* ReadTier::kPersistedTier, which skips the write buffers */
};

enum flag { FLAG_BURST, FLAG_EXCLUDED };

static const char flush_key[] = "flush";

struct view_burst {
	int dir_fd;
	rocksdb_writeoptions_t *unlogged;
	rocksdb_readoptions_t *persisted;
	pthread_t watcher;

	pthread_mutex_t lock; /* held for each write, and for what follows */
	pthread_cond_t changed;
	bool active, stop;
	bool dirty;	       /* a batch has skipped the log since the last flush was started */
	uint64_t flush_number; /* of that flush */
	int64_t period_msec;   /* when the period began in which PERIOD_BYTES were written */
	size_t period_bytes;
	/* The error of a failed write to the log. When space returns, RocksDB 7.8 can resume with the same log, and
	 * then aborts if that is used. So every later write fails too, until the database is opened again. */
	char *log_error;
};

static int64_t now_msec(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

static void sleep_msec(long msec)
{
	(void)nanosleep(&(struct timespec){.tv_nsec = msec * 1000000}, NULL);
}

static bool set_flag(int fd, enum flag flag, bool raised)
{
	struct flock byte = {.l_type = raised ? F_RDLCK : F_UNLCK, .l_start = flag, .l_len = 1};

	return fcntl(fd, F_OFD_SETLK, &byte) == 0;
}

/* Sees the flags of all descriptors but FD. */
static bool is_raised(int fd, enum flag flag)
{
	struct flock byte = {.l_type = F_WRLCK, .l_start = flag, .l_len = 1};

	return fcntl(fd, F_OFD_GETLK, &byte) == 0 && byte.l_type != F_UNLCK;
}

static void begin_period(struct view_burst *b)
{
	b->period_msec = now_msec();
	b->period_bytes = 0;
}

/* On a file system without locks, no burst ever begins. */
static void begin_if_due(struct view_burst *b)
{
	if (b->period_bytes < BEGIN_BYTES || !set_flag(b->dir_fd, FLAG_BURST, true))
		return;
	if (is_raised(b->dir_fd, FLAG_EXCLUDED)) {
		(void)set_flag(b->dir_fd, FLAG_BURST, false);
		return;
	}
	b->active = true;
	begin_period(b);
	pthread_cond_signal(&b->changed);
}

static char *copy_message(const char *message)
{
	char *copy = strdup(message);

	if (!copy)
		abort();
	return copy;
}

/* Called with the lock held. */
static bool log_has_failed(const struct view_burst *b, char **ret_message)
{
	if (!b->log_error)
		return false;
	*ret_message = copy_message(b->log_error);
	return true;
}

static void write_batch(struct view *v, rocksdb_writebatch_t *wb, char **ret_message)
{
	struct view_burst *b = v->burst;
	size_t bytes;

	if (!b) {
		rocksdb_write(v->db, v->write, wb, ret_message);
		return;
	}
	(void)rocksdb_writebatch_data(wb, &bytes);
	pthread_mutex_lock(&b->lock);
	if (log_has_failed(b, ret_message)) {
		pthread_mutex_unlock(&b->lock);
		return;
	}
	if (!b->active && now_msec() - b->period_msec > PERIOD_MSEC)
		begin_period(b);
	b->period_bytes += bytes;
	if (!b->active)
		begin_if_due(b);
	b->dirty = b->active;
	rocksdb_write(v->db, b->active ? b->unlogged : v->write, wb, ret_message);
	if (*ret_message && !b->active)
		b->log_error = copy_message(*ret_message);
	pthread_mutex_unlock(&b->lock);
}

int view__write(struct view *v, rocksdb_writebatch_t *wb, const char *doing, struct mu_err *err)
{
	char *message = NULL;

	/* RocksDB counts every key comparison in thread-local storage, unless told otherwise for each thread. */
	rocksdb_set_perf_level(rocksdb_disable);
	write_batch(v, wb, &message);
	return message ? view__fail_in(v, err, message, doing) : 0;
}

/* RocksDB 7.8's C interface flushes only one family at a time, which would break a batch apart. But a full write buffer
 * makes the next write flush all families (options.h, atomic_flush). So this fills the buffer of meta with a value, which
 * the flush's number replaces before it can reach a table. Called with the lock held. */
static int start_flush(struct view *v, struct mu_err *err)
{
	enum { FILLER_BYTES = VIEW_META_BUFFER_BYTES + VIEW_META_BUFFER_BYTES / 4 };
	struct view_burst *b = v->burst;
	char *message = NULL;
	uint8_t number[8];

	if (!b->dirty)
		return 0;
	void *filler = calloc(1, FILLER_BYTES);
	if (!filler)
		return mu_fail(err, MU_ENOMEM, "out of memory for flushing the query database");
	rocksdb_writebatch_t *wb = rocksdb_writebatch_create();
	mu_put_be64(number, ++b->flush_number);
	view__put(v, wb, VIEW_META, flush_key, sizeof flush_key - 1, filler, FILLER_BYTES);
	view__put(v, wb, VIEW_META, flush_key, sizeof flush_key - 1, number, sizeof number);
	rocksdb_write(v->db, b->unlogged, wb, &message);
	rocksdb_writebatch_destroy(wb);
	free(filler);
	if (message)
		return view__fail(err, message, "starting a flush");
	b->dirty = false;
	return 0;
}

/* 0 before the first flush. */
static int read_flush_number(struct view *v, const rocksdb_readoptions_t *read, uint64_t *ret,
			     struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf value = {0};
	int code = view__get(v, read, VIEW_META, flush_key, sizeof flush_key - 1, &value, err);

	if (code && code != MU_ENOENT)
		return code;
	*ret = value.len == 8 ? mu_get_be64(value.data) : 0;
	return 0;
}

static int await_flush(struct view *v, uint64_t number, struct mu_err *err)
{
	for (;; sleep_msec(POLL_MSEC)) {
		uint64_t stored = 0;
		char *message = NULL;
		int code = read_flush_number(v, v->burst->persisted, &stored, err);

		if (code || stored >= number)
			return code;
		/* The first of these writes sets the flush going. A later one gets its error, if it fails. */
		rocksdb_writebatch_t *empty = rocksdb_writebatch_create();
		rocksdb_write(v->db, v->burst->unlogged, empty, &message);
		rocksdb_writebatch_destroy(empty);
		if (message)
			return view__fail(err, message, "flushing");
	}
}

int view__burst_flush(struct view *v, struct mu_err *err)
{
	struct view_burst *b = v->burst;

	if (!b)
		return 0;
	pthread_mutex_lock(&b->lock);
	int code = start_flush(v, err);
	bool active = b->active;
	uint64_t number = b->flush_number;
	pthread_mutex_unlock(&b->lock);
	return code || !active ? code : await_flush(v, number, err);
}

int view_sync(struct view *v, struct mu_err *err)
{
	char *message = NULL;
	int code = view__burst_flush(v, err);

	if (code)
		return code;
	if (v->burst) {
		pthread_mutex_lock(&v->burst->lock);
		(void)log_has_failed(v->burst, &message);
		pthread_mutex_unlock(&v->burst->lock);
	}
	/* The lock is not held here, because writers must not wait for the disk. So a write that fails in between
	 * goes unnoticed: see log_error. */
	if (!message)
		rocksdb_flush_wal(v->db, 1, &message);
	return message ? view__fail(err, message, "syncing the query database to disk") : 0;
}

/* Writers wait only for a second flush, of what they added during the first. After a failure the burst goes on, and
 * the next write or sync reports the error. */
static void end_burst(struct view *v)
{
	struct view_burst *b = v->burst;

	if (view__burst_flush(v, NULL))
		return;
	pthread_mutex_lock(&b->lock);
	if (b->active && !start_flush(v, NULL) && !await_flush(v, b->flush_number, NULL)) {
		b->active = false;
		begin_period(b);
		(void)set_flag(b->dir_fd, FLAG_BURST, false);
	}
	pthread_mutex_unlock(&b->lock);
}

/* Called with the lock held. */
static bool is_over(struct view_burst *b)
{
	if (is_raised(b->dir_fd, FLAG_EXCLUDED))
		return true;
	if (b->period_bytes >= END_BYTES)
		begin_period(b);
	return now_msec() - b->period_msec >= PERIOD_MSEC;
}

static void *watch(void *arg)
{
	struct view *v = arg;
	struct view_burst *b = v->burst;

	for (;; sleep_msec(WATCH_MSEC)) {
		pthread_mutex_lock(&b->lock);
		while (!b->active && !b->stop)
			pthread_cond_wait(&b->changed, &b->lock);
		bool stop = b->stop, over = stop || is_over(b);
		pthread_mutex_unlock(&b->lock);
		if (over)
			end_burst(v);
		if (stop)
			return NULL;
	}
}

static void burst_free(struct view_burst *b)
{
	rocksdb_writeoptions_destroy(b->unlogged);
	rocksdb_readoptions_destroy(b->persisted);
	pthread_cond_destroy(&b->changed);
	pthread_mutex_destroy(&b->lock);
	if (b->dir_fd >= 0)
		close(b->dir_fd);
	free(b->log_error);
	free(b);
}

int view_allow_bursts(struct view *v, struct mu_err *err)
{
	uint64_t number = 0;

	assert(!v->read_only && !v->burst);
	/* The view now counts as damaged, and its owner repairs it. */
	if (read_flush_number(v, NULL, &number, NULL))
		return 0;
	struct view_burst *b = calloc(1, sizeof *b);
	if (!b)
		return mu_fail(err, MU_ENOMEM, "out of memory for the query database");
	b->dir_fd = open(v->dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	b->flush_number = number;
	b->unlogged = rocksdb_writeoptions_create();
	rocksdb_writeoptions_disable_WAL(b->unlogged, 1);
	b->persisted = rocksdb_readoptions_create();
	rocksdb_readoptions_set_read_tier(b->persisted, PERSISTED_TIER);
	pthread_mutex_init(&b->lock, NULL);
	pthread_cond_init(&b->changed, NULL);
	v->burst = b;
	int error = pthread_create(&b->watcher, NULL, watch, v);
	if (error) {
		v->burst = NULL;
		burst_free(b);
		return mu_fail(err, MU_EINTERNAL, "cannot start a thread for the query database: %s",
			       strerror(error));
	}
	(void)pthread_setname_np(b->watcher, "burst");
	return 0;
}

int view_burst_exclude(const char *dir, int *ret_fd, struct mu_err *err)
{
	int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	(void)set_flag(fd, FLAG_EXCLUDED, true);
	for (int polls = 0; is_raised(fd, FLAG_BURST); polls++) {
		if (polls == EXCLUDE_SEC * 1000 / POLL_MSEC) {
			close(fd);
			return mu_fail(err, MU_EBUSY,
				       "the controller has not written its latest changes to %s within %d "
				       "seconds: check its disk, or stop it",
				       dir, EXCLUDE_SEC);
		}
		sleep_msec(POLL_MSEC);
	}
	*ret_fd = fd;
	return 0;
}

void view_burst_readmit(int fd)
{
	if (fd >= 0)
		close(fd);
}

void view__burst_close(struct view *v)
{
	struct view_burst *b = v->burst;

	if (!b)
		return;
	pthread_mutex_lock(&b->lock);
	b->stop = true;
	pthread_cond_signal(&b->changed);
	pthread_mutex_unlock(&b->lock);
	pthread_join(b->watcher, NULL);
	v->burst = NULL;
	burst_free(b);
}
