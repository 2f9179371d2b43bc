/* query/store/view.c: opening, closing, and what is known about the view as a whole. */
#include "proto/schema/pb.h"
#include "query/store/batch.h"
#include "query/store/ckpt.h"
#include "query/store/hist.h"
#include "query/store/image.h"
#include "query/store/keep.h"
#include "query/store/live_view.h"
#include "query/store/longest_job.h"
#include "query/store/lost_records.h"
#include "query/store/past.h"
#include "query/store/rollup.h"
#include "query/store/store.h"

#include <assert.h>
#include <dirent.h>
#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

enum {
	/* A small configuration: the view shares its host with other daemons. */
	WRITE_BUFFER = 8 * 1024 * 1024,
	WRITE_BUFFERS_ALL = 32 * 1024 * 1024,
	CACHE_BYTES = 32 * 1024 * 1024, /* holds the rows of 10,000 jobs with room for history */
	/* A block that is larger than its shard is read and unpacked again for each key: the index of a file
	 * of 64 MiB has 1 to 2 MiB where it is one block, and 64 shards, as many as there are by default,
	 * have 512 KiB each. */
	CACHE_SHARD_BITS = 2,
	INDEX_BLOCK = 4096,
	/* A million held jobs are some 300 tables, so a long history has more than this. Most hold events
	 * and checkpoints, which are read in order, so opening one again serves thousands of keys. */
	OPEN_FILES = 512,
	WAL_BYTES = 32 * 1024 * 1024,
	ROWS_LEVEL_1_BYTES = 4 * 1024 * 1024,
	ROWS_TABLE_BYTES = 512 * 1024, /* The rows do not grow with history, so their tables can be many. */
	INDEX_LEVEL_1_BYTES = 4 * 1024 * 1024,
	/* All families are flushed together, so the tables of the index are often far smaller than its level 1. */
	INDEX_LEVEL_0_TABLES = 8,
	RECORDS_LEVEL_1_BYTES = 16 * 1024 * 1024,
	SCANNED_BLOCK = 16 * 1024, /* for families that are mostly read in order */
	APPENDED_ZSTD_LEVEL = 1,
	NO_MESSAGES_LEVEL = 5,
	TABLE_FORMAT = 5, /* the newest that RocksDB 7.8 reads; later releases default to higher ones */
};

/* By default a compaction reserves as much disk space as its input has, even if all of that was purged. The C
 * interface has no setter for this option. */
static rocksdb_options_t *options_without_preallocation(void)
{
	rocksdb_options_t *defaults = rocksdb_options_create(), *o = rocksdb_options_create();
	char *message = NULL;

	rocksdb_get_options_from_string(defaults, "allow_fallocate=false", o, &message);
	assert(!message);
	rocksdb_options_destroy(defaults);
	return o;
}

/* For a family that grows at several places at once. Each flush then overlaps all of level 1, which is written again,
 * so that level is small. Its tables are smaller still, so that most lie between those places and move down unchanged. */
static void set_level_1(rocksdb_options_t *o, uint64_t bytes, uint64_t table_bytes)
{
	rocksdb_options_set_max_bytes_for_level_base(o, bytes);
	rocksdb_options_set_target_file_size_base(o, table_bytes);
	rocksdb_options_set_target_file_size_multiplier(o, 2);
}

static void set_compression(enum view_cf cf, rocksdb_options_t *o)
{
	enum { DEFAULT_WINDOW_BITS = -14 };

	/* These families only grow at their end. RocksDB moves such tables from level to level without writing them
	 * again, provided that all levels have one compression. */
	if (cf == VIEW_PART || cf == VIEW_CKPT) {
		rocksdb_options_set_compression(o, rocksdb_zstd_compression);
		rocksdb_options_set_compression_options(o, DEFAULT_WINDOW_BITS, APPENDED_ZSTD_LEVEL, 0, 0);
		return;
	}
	/* What is flushed is soon compacted: only where it comes to rest is the slow compression worth its
	 * time. */
	rocksdb_options_set_compression(o, rocksdb_lz4_compression);
	if (cf == VIEW_BLOB || cf == VIEW_HIST)
		rocksdb_options_set_bottommost_compression(o, rocksdb_zstd_compression);
}

static rocksdb_options_t *family_options(enum view_cf cf, rocksdb_cache_t *cache)
{
	rocksdb_options_t *o = options_without_preallocation();
	rocksdb_block_based_table_options_t *table = rocksdb_block_based_options_create();

	rocksdb_options_set_create_if_missing(o, 1);
	rocksdb_options_set_create_missing_column_families(o, 1);
	rocksdb_options_set_write_buffer_size(o, WRITE_BUFFER);
	rocksdb_options_set_atomic_flush(o, 1); /* The tables alone then end at a whole batch. */
	rocksdb_options_set_max_write_buffer_number(o, 2);
	rocksdb_options_set_db_write_buffer_size(o, WRITE_BUFFERS_ALL);
	rocksdb_options_set_max_open_files(o, OPEN_FILES);
	rocksdb_options_set_max_background_jobs(o, 2);
	/* With more, each opening starts threads, and RocksDB aborts if it cannot. */
	rocksdb_options_set_max_file_opening_threads(o, 1);
	/* Every batch goes through the write-ahead log, so the verifier, muster-history and a backup find it in the files.
	 * That log is not compressed, because RocksDB 7.8 can fail to read a compressed one back. */
	rocksdb_options_set_max_total_wal_size(o, WAL_BYTES);
	/* A power cut can lose unsynced pages in any order. What follows the first bad record is applied again
	 * from the Raft log; the owner checks that the log reaches back far enough. */
	rocksdb_options_set_wal_recovery_mode(o, rocksdb_point_in_time_recovery);
	rocksdb_options_set_keep_log_file_num(o, 2);
	rocksdb_options_set_stats_dump_period_sec(o, 0);
	/* Otherwise the output of a cancelled compaction stays on the disk for six hours. */
	rocksdb_options_set_delete_obsolete_files_period_micros(o, 0);
	/* RocksDB 7.8 aborts on the second message that it cannot write to its LOG file, as on a full disk. */
	rocksdb_options_set_info_log_level(o, NO_MESSAGES_LEVEL);
	/* Level sizes count from level 1. RocksDB's default differs between its releases. */
	rocksdb_options_set_level_compaction_dynamic_level_bytes(o, 0);
	if (cf == VIEW_ROWS)
		set_level_1(o, ROWS_LEVEL_1_BYTES, ROWS_TABLE_BYTES);
	if (cf == VIEW_INDEX) {
		set_level_1(o, INDEX_LEVEL_1_BYTES, INDEX_LEVEL_1_BYTES / 2);
		rocksdb_options_set_level0_file_num_compaction_trigger(o, INDEX_LEVEL_0_TABLES);
	}
	if (cf == VIEW_HIST || cf == VIEW_BLOB)
		set_level_1(o, RECORDS_LEVEL_1_BYTES, RECORDS_LEVEL_1_BYTES / 2);
	set_compression(cf, o);
	if (cf == VIEW_ROWS || cf == VIEW_PART || cf == VIEW_CKPT)
		rocksdb_block_based_options_set_block_size(table, SCANNED_BLOCK);
	rocksdb_block_based_options_set_format_version(table, TABLE_FORMAT);
	rocksdb_block_based_options_set_block_cache(table, cache);
	rocksdb_block_based_options_set_cache_index_and_filter_blocks(table, 1);
	if (cf != VIEW_CKPT) /* Checkpoints are only scanned. */
		rocksdb_block_based_options_set_filter_policy(table, rocksdb_filterpolicy_create_bloom(10));
	/* Index and filter in pieces, so that a key costs one piece of each, however large the file. */
	rocksdb_block_based_options_set_index_type(
	    table, rocksdb_block_based_table_index_type_two_level_index_search);
	rocksdb_block_based_options_set_partition_filters(table, 1);
	rocksdb_block_based_options_set_metadata_block_size(table, INDEX_BLOCK);
	rocksdb_options_set_block_based_table_factory(o, table);
	rocksdb_block_based_options_destroy(table);
	return o;
}

static rocksdb_cache_t *cache_new(void)
{
	rocksdb_lru_cache_options_t *o = rocksdb_lru_cache_options_create();

	rocksdb_lru_cache_options_set_capacity(o, CACHE_BYTES);
	rocksdb_lru_cache_options_set_num_shard_bits(o, CACHE_SHARD_BITS);
	rocksdb_cache_t *cache = rocksdb_cache_create_lru_opts(o);
	rocksdb_lru_cache_options_destroy(o);
	return cache;
}

enum { OPEN_TRIES = 20 };
#define GONE "No such file or directory"

/* The number of the oldest write-ahead log in DIR; 0: there is none. */
static uint64_t oldest_wal(const char *dir)
{
	uint64_t oldest = 0;
	DIR *d = opendir(dir);
	for (struct dirent *e; d && (e = readdir(d));) {
		char *end;
		uint64_t number = strtoull(e->d_name, &end, 10);
		if (end != e->d_name && strcmp(end, ".log") == 0 && (!oldest || number < oldest))
			oldest = number;
	}
	if (d)
		closedir(d);
	return oldest;
}

static unsigned count_tables(const char *dir)
{
	unsigned count = 0;
	DIR *d = opendir(dir);

	for (struct dirent *e; d && (e = readdir(d));)
		if (strstr(e->d_name, ".sst"))
			count++;
	if (d)
		closedir(d);
	return count;
}

/* With a limit on open files, RocksDB opens most tables only when they are read, and the writer may have deleted them
 * by then. So all are opened at once, unless they are too many, or one is damaged and the others are still of use. */
static void open_read_only(struct view *v, const char *dir, char **message)
{
	enum { NO_LIMIT = -1 };
	const rocksdb_options_t *const *options = (const rocksdb_options_t *const *)v->options;
	struct rlimit files = {0};

	(void)getrlimit(RLIMIT_NOFILE, &files);
	if (!v->opens_lazily && count_tables(dir) <= files.rlim_cur / 2) {
		rocksdb_options_set_max_open_files(v->options[0], NO_LIMIT);
		v->db = rocksdb_open_for_read_only_column_families(options[0], dir, VIEW_CFS, view__family_names,
								   options, v->cf, 0, message);
		rocksdb_options_set_max_open_files(v->options[0], OPEN_FILES);
		if (!*message || strstr(*message, GONE))
			return;
		rocksdb_free(*message);
		*message = NULL;
	}
	v->db = rocksdb_open_for_read_only_column_families(options[0], dir, VIEW_CFS, view__family_names, options,
							   v->cf, 0, message);
}

static void close_store(struct view *v)
{
	for (int i = 0; i < VIEW_CFS; i++)
		rocksdb_column_family_handle_destroy(v->cf[i]);
	rocksdb_close(v->db);
	v->db = NULL;
}

/* Beside a writer a table may go between the reading of the list and the opening of what it names; and where
 * a log goes meanwhile, what it held is in tables that the list did not have yet: such an opening is void. */
static int open_store(struct view *v, const char *dir, struct mu_err *err)
{
	char *message = NULL, current[PATH_MAX];

	if (v->read_only && (snprintf(current, sizeof current, "%s/CURRENT", dir) >= (int)sizeof current ||
			     access(current, F_OK) != 0))
		return mu_fail(err, MU_ENOENT, "no query database in %s", dir);
	/* RocksDB would begin a new database among the files of the old one. */
	(void)snprintf(current, sizeof current, "%s/CURRENT", dir);
	if (access(current, F_OK) != 0 && errno == ENOENT && oldest_wal(dir))
		return mu_fail(err, MU_ECORRUPT, "%s is missing", current);
	rocksdb_set_perf_level(rocksdb_disable); /* as in view__write */
	v->cache = cache_new();
	for (int i = 0; i < VIEW_CFS; i++)
		v->options[i] = family_options(i, v->cache);
	v->read = rocksdb_readoptions_create();
	v->write = rocksdb_writeoptions_create();
	for (int tries = 0; v->read_only && tries < OPEN_TRIES; tries++) {
		uint64_t oldest = oldest_wal(dir);
		rocksdb_free(message);
		message = NULL;
		open_read_only(v, dir, &message);
		if (message ? !strstr(message, GONE) : oldest_wal(dir) == oldest)
			break;
		if (!message && tries + 1 < OPEN_TRIES)
			close_store(v);
	}
	if (!v->read_only)
		v->db = rocksdb_open_column_families(v->options[0], dir, VIEW_CFS, view__family_names,
						     (const rocksdb_options_t *const *)v->options, v->cf,
						     &message);
	if (message) {
		v->db = NULL;
		view__fail(err, message, dir);
		return mu_wrap(err, "opening the query database");
	}
	return 0;
}

/* A new directory gets the format's number, and so does one of the format before, whose indexes are made
 * anew; another number is refused. */
static int check_format(struct view *v, const char *dir, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf hold = {0};
	uint8_t number[4];
	int code = view__get(v, NULL, VIEW_META, "format", 6, &hold, err);
	uint32_t format = code == 0 && hold.len == 4 ? mu_get_be32(hold.data) : 0;

	if (format == VIEW_FORMAT)
		return 0;
	if (code == 0 && (format != VIEW_FORMAT - 1 || v->read_only))
		return mu_fail(err, MU_EVERSION,
			       "the query database in %s has format %u; this version reads format %d%s", dir,
			       format, VIEW_FORMAT,
			       format == VIEW_FORMAT - 1 ? ": start its controller to upgrade it" : "");
	if (code && code != MU_ENOENT)
		return code;
	if (v->read_only)
		return mu_fail(err, MU_ENOENT, "the query database in %s is not initialized yet", dir);
	code = code ? 0 : view__hist_reindex(v, err);
	if (code)
		return code;
	mu_put_be32(number, VIEW_FORMAT);
	rocksdb_writebatch_t *wb = rocksdb_writebatch_create();
	view__put(v, wb, VIEW_META, "format", 6, number, sizeof number);
	code = view__write(v, wb, "creating the query database", err);
	rocksdb_writebatch_destroy(wb);
	return code;
}

static int load_tips(struct view *v, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf hold = {0};
	uint8_t config = SCH_ROW_CONFIG;
	int code = view__tip_read(v, NULL, "tip", &v->now.tip, err);

	if (code && code != MU_ENOENT)
		return code;
	code = view__longest_job_open(v, err);
	if (code)
		return code;
	code = view__get(v, NULL, VIEW_ROWS, &config, 1, &hold, err);
	if (code && code != MU_ENOENT)
		return code;
	if (code == 0)
		view__config_changed(v, (struct mu_view){hold.data, hold.len});
	code = view__keep_open(v, err);
	if (code == 0)
		code = view__ckpt_open(v, &v->now, err);
	if (code == 0)
		code = view__fill_open(v, err);
	if (code == 0)
		code = view__rollup_open(v, err);
	if (code == 0)
		code = view__records_open(v, err);
	view__seen(v);
	return code;
}

/* RocksDB deletes files whose names look like its own, so it gets only a database or an empty directory. An
 * interrupted creation leaves LOG, then LOCK, before there is a CURRENT. */
static bool holds_foreign_files(const char *dir)
{
	DIR *d = opendir(dir);
	bool database = false, other = false;

	if (!d)
		return false;
	for (const struct dirent *e; (e = readdir(d));) {
		const char *name = e->d_name;
		database |= strcmp(name, "CURRENT") == 0 || strcmp(name, "LOCK") == 0;
		other |= name[0] != '.' && strncmp(name, "LOG", 3) != 0 && strcmp(name, "lost+found") != 0;
	}
	closedir(d);
	return other && !database;
}

static int open_view(const char *dir, bool read_only, bool lazily, struct view **ret, struct mu_err *err)
{
	struct view *v = calloc(1, sizeof *v);
	pthread_condattr_t monotonic;

	if (!v)
		return mu_fail(err, MU_ENOMEM, "out of memory for the query database");
	(void)snprintf(v->dir, sizeof v->dir, "%s", dir);
	v->read_only = read_only;
	v->opens_lazily = lazily;
	v->now.tip_key = "tip";
	v->fill.tip_key = "fill";
	v->fill.shadow = VIEW_SHADOW;
	pthread_mutex_init(&v->writer, NULL);
	pthread_mutex_init(&v->lock, NULL);
	pthread_mutex_init(&v->log_lock, NULL);
	pthread_mutex_init(&v->live_lock, NULL);
	pthread_mutex_init(&v->past_lock, NULL);
	for (int i = 0; i < 2 * FORECAST_KINDS; i++)
		pthread_mutex_init(&v->forecasts[i].lock, NULL);
	for (int i = 0; i < VIEW_PAST_STATES; i++)
		pthread_mutex_init(&v->past[i].reading, NULL);
	pthread_condattr_init(&monotonic);
	pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC);
	pthread_cond_init(&v->moved, &monotonic);
	pthread_condattr_destroy(&monotonic);
	int code = 0;
	if (!read_only && mkdir(dir, 0700) != 0 && errno != EEXIST)
		code = mu_fail(err, MU_EIO, "cannot create the query database directory %s: %s", dir,
			       strerror(errno));
	if (code == 0 && !read_only && holds_foreign_files(dir))
		code = mu_fail(err, MU_EEXIST,
			       "%s is not empty and holds no database: move it, or use another directory", dir);
	if (code == 0)
		code = open_store(v, dir, err);
	if (code == 0)
		code = check_format(v, dir, err);
	if (code == 0)
		code = load_tips(v, err);
	if (code == 0 && !read_only)
		code = view__live_load(v, err);
	if (code) {
		view_close(v);
		return code;
	}
	*ret = v;
	return 0;
}

int view_open(const char *dir, bool read_only, struct view **ret, struct mu_err *err)
{
	return open_view(dir, read_only, false, ret, err);
}

int view__open_lazily(const char *dir, struct view **ret, struct mu_err *err)
{
	return open_view(dir, true, true, ret, err);
}

struct view *view_close(struct view *v)
{
	if (!v)
		return NULL;
	if (v->db) {
		pthread_mutex_lock(&v->writer);
		view__ckpt_close(v, &v->now);
		view__ckpt_close(v, &v->fill);
		pthread_mutex_unlock(&v->writer);
	}
	view__past_free(v);
	recent_rows_clear(&v->recent);
	sch_state_free(v->fill_state);
	if (v->db)
		close_store(v);
	for (int i = 0; i < VIEW_CFS; i++)
		if (v->options[i])
			rocksdb_options_destroy(v->options[i]);
	if (v->read)
		rocksdb_readoptions_destroy(v->read);
	if (v->write)
		rocksdb_writeoptions_destroy(v->write);
	if (v->cache)
		rocksdb_cache_destroy(v->cache);
	for (int i = 0; i < VIEW_PAST_STATES; i++)
		pthread_mutex_destroy(&v->past[i].reading);
	pthread_cond_destroy(&v->moved);
	live_done(&v->live);
	pthread_mutex_destroy(&v->live_lock);
	pthread_mutex_destroy(&v->past_lock);
	for (int i = 0; i < 2 * FORECAST_KINDS; i++) {
		forecast_forget(&v->forecasts[i]);
		pthread_mutex_destroy(&v->forecasts[i].lock);
	}
	pthread_mutex_destroy(&v->log_lock);
	rocksdb_free(v->log_error);
	pthread_mutex_destroy(&v->lock);
	pthread_mutex_destroy(&v->writer);
	free(v);
	return NULL;
}

void view_tip(const struct view *v, struct mu_hash *ret_chain, struct mu_hash *ret_digest,
	      int64_t *ret_time_usec)
{
	struct view *w = (struct view *)v;

	pthread_mutex_lock(&w->lock);
	if (ret_chain)
		*ret_chain = w->seen.chain;
	if (ret_digest)
		*ret_digest = w->seen.digest;
	if (ret_time_usec)
		*ret_time_usec = w->seen.time_usec;
	pthread_mutex_unlock(&w->lock);
}

bool view_wait(struct view *v, uint64_t pos, unsigned timeout_msec)
{
	struct timespec until;

	clock_gettime(CLOCK_MONOTONIC, &until);
	until.tv_sec += timeout_msec / 1000;
	until.tv_nsec += (long)(timeout_msec % 1000) * 1000000;
	if (until.tv_nsec >= 1000000000) {
		until.tv_sec++;
		until.tv_nsec -= 1000000000;
	}
	pthread_mutex_lock(&v->lock);
	while (v->seen.pos < pos)
		if (pthread_cond_timedwait(&v->moved, &v->lock, &until) != 0)
			break;
	bool reached = v->seen.pos >= pos;
	pthread_mutex_unlock(&v->lock);
	return reached;
}

void view_stats(struct view *v, struct view_stats *ret)
{
	pthread_mutex_lock(&v->lock);
	*ret = v->stats;
	ret->fill_from = v->fill_to.pos ? v->fill.tip.pos + 1 : 0;
	ret->fill_to = v->fill_to.pos;
	ret->cut_pos = v->cut_pos;
	pthread_mutex_unlock(&v->lock);
	for (int i = 0; i < VIEW_CFS; i++) {
		uint64_t bytes = 0;
		if (rocksdb_property_int_cf(v->db, v->cf[i], "rocksdb.total-sst-files-size", &bytes) == 0)
			ret->disk_bytes += bytes;
		if (i == VIEW_HIST)
			rocksdb_property_int_cf(v->db, v->cf[i], "rocksdb.estimate-num-keys",
						&ret->hist_records);
		if (rocksdb_property_int_cf(v->db, v->cf[i], "rocksdb.cur-size-all-mem-tables", &bytes) == 0)
			ret->memory_bytes += bytes;
	}
	ret->memory_bytes += rocksdb_cache_get_usage(v->cache);
}
