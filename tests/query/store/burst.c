/* Batches that skip the write-ahead log: what a kill leaves of them, and that readers, backups and syncs find them.
 * Also the floors, below which tables are written only once. */
#include <assert.h>
#include <criterion/criterion.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "log/os/rmtree.h"
#include "query/check/compact.h"
#include "query/store/floor.h"
#include "tests/query/real.h"

enum { VALUE_BYTES = 16 * 1024, POLL_USEC = 2000, ROUNDS = 4, BATCHES_PAST_BUFFER = 1200 };

/* Every batch has a key in each of these, but its bulk goes to the first, whose buffer is then full long before the others. */
static const enum view_cf families[] = {VIEW_BLOB, VIEW_HIST, VIEW_PART};

static char top[] = "/tmp/muster-burst-XXXXXX", dir[sizeof top + 8];
struct progress {
	_Atomic uint64_t written, durable, stored;
	atomic_bool stop;
};
static struct progress *progress; /* shared with the writer's process */

static void start(void)
{
	cr_assert_not_null(mkdtemp(top));
	(void)snprintf(dir, sizeof dir, "%s/view", top);
	progress = mmap(NULL, sizeof *progress, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	cr_assert_neq(progress, MAP_FAILED);
}

static void finish(void)
{
	(void)rmtree(top);
}

TestSuite(burst, .init = start, .fini = finish);

/* Criterion's assertions do not work in a forked process. */
static void require(int code)
{
	assert(code == 0);
}

static bool is_in_burst(void)
{
	struct flock flag = {.l_type = F_WRLCK, .l_len = 1};
	int fd = open(dir, O_RDONLY | O_CLOEXEC);

	require(fcntl(fd, F_OFD_GETLK, &flag));
	close(fd);
	return flag.l_type != F_UNLCK;
}

static struct view *open_writer(void)
{
	struct view *v = NULL;

	require(view_open(dir, false, &v, NULL));
	require(view_allow_bursts(v, NULL));
	return v;
}

static void write_batches(struct view *v, unsigned count)
{
	static const char value[VALUE_BYTES];

	for (unsigned n = 0; n < count; n++) {
		rocksdb_writebatch_t *wb = rocksdb_writebatch_create();
		uint8_t key[8];

		mu_put_be64(key, progress->written + 1);
		for (size_t i = 0; i < sizeof families / sizeof *families; i++)
			view__put(v, wb, families[i], key, sizeof key, value, i ? 1 : sizeof value);
		require(view__write(v, wb, "testing", NULL));
		rocksdb_writebatch_destroy(wb);
		progress->written++;
	}
}

static void write_into_burst(struct view *v)
{
	while (!is_in_burst())
		write_batches(v, 1);
	write_batches(v, 10);
}

/* Checks that the files in PATH hold the batches from 1 to some number, whole, and returns that number. */
static uint64_t stored_batches(const char *path, bool read_only)
{
	struct view *v = NULL;
	uint64_t first_count = 0;

	require(view_open(path, read_only, &v, NULL));
	for (size_t i = 0; i < sizeof families / sizeof *families; i++) {
		MU_CLEANUP(view__scan_done) struct view_scan scan = {0};
		uint64_t count = 0;

		view__scan(v, NULL, families[i], (struct mu_view){0}, (struct mu_view){0}, &scan);
		for (; view__scan_valid(&scan); view__scan_next(&scan)) {
			count++;
			assert(mu_get_be64(view__scan_key(&scan).data) == count);
		}
		require(view__scan_end(&scan, "testing", NULL));
		if (!i)
			first_count = count;
		assert(count == first_count);
	}
	view_close(v);
	return first_count;
}

/* RocksDB's threads do not survive a fork, so the caller must never have opened a database. */
static void run_and_kill(void (*work)(struct view *v), bool as_writer)
{
	int status;
	pid_t pid = fork();

	if (!pid) {
		work(as_writer ? open_writer() : NULL);
		(void)raise(SIGKILL);
	}
	cr_assert_eq(waitpid(pid, &status, 0), pid);
	cr_assert(WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL);
}

static void count_stored(struct view *v)
{
	progress->stored = stored_batches(dir, true);
}

/* Returns how many batches the kill has cost. */
static uint64_t kill_after(void (*work)(struct view *v))
{
	run_and_kill(work, true);
	run_and_kill(count_stored, false);
	cr_assert_geq(progress->stored, progress->durable);
	uint64_t lost = progress->written - progress->stored;
	progress->written = progress->stored;
	return lost;
}

static void write_past_sync(struct view *v)
{
	write_into_burst(v);
	require(view_sync(v, NULL));
	progress->durable = progress->written;
	write_batches(v, 10);
}

static void write_past_full_buffer(struct view *v)
{
	write_into_burst(v);
	write_batches(v, BATCHES_PAST_BUFFER);
}

static void write_past_burst(struct view *v)
{
	write_into_burst(v);
	while (is_in_burst())
		(void)usleep(POLL_USEC);
	write_batches(v, 1);
}

/* On a busy host a burst can end before the kill, so these go on until a kill has hit one. */
Test(burst, a_kill_leaves_what_was_synced)
{
	for (int hits = 0; hits < ROUNDS;)
		hits += kill_after(write_past_sync) > 0;
	cr_assert_eq(stored_batches(dir, false), progress->written);
}

Test(burst, a_kill_leaves_whole_batches)
{
	for (int hits = 0; hits < ROUNDS;)
		hits += kill_after(write_past_full_buffer) > 0;
	cr_assert_eq(stored_batches(dir, false), progress->written);
}

Test(burst, a_kill_after_its_end_costs_nothing)
{
	cr_assert_eq(kill_after(write_past_burst), 0);
	cr_assert_eq(stored_batches(dir, false), progress->written);
}

/* Installs a snapshot, and then fetches the history below it during a burst. */
static void fetch_history(struct view *v)
{
	static struct real cluster;
	char peer_dir[sizeof dir];
	struct view *peer = NULL;

	real_open(&cluster, 2, 8, 300);
	real_submit(&cluster, 3, 1, 0, true);
	(void)snprintf(peer_dir, sizeof peer_dir, "%s/peer", top);
	require(view_open(peer_dir, false, &peer, NULL));
	for (size_t i = 0; i < cluster.log.count; i++)
		require(view_apply(peer, &cluster.log.v[i].e, 1, NULL));
	require(view_switch(v, cluster.log.st, &cluster.log.v[cluster.log.count - 1].e.chain, NULL));
	require(view_sync(v, NULL));
	write_into_burst(v);
	while (view_history_percent(v) < 100) {
		MU_CLEANUP(mu_buf_free) struct mu_buf raw = {0};
		uint64_t pos = view_backfill_next(v);
		struct mu_hash chain;

		require(view_entry_get(peer, pos, &raw, &chain, NULL));
		require(view_backfill(v, pos, (struct mu_view){raw.data, raw.len}, &chain, NULL));
	}
}

Test(burst, a_kill_leaves_a_completed_history_complete)
{
	struct view *v = NULL;

	run_and_kill(fetch_history, true);
	cr_assert_eq(view_open(dir, true, &v, NULL), 0);
	cr_assert_gt(view_pos(v), 0);
	cr_assert_eq(view_history_percent(v), 100);
	view_close(v);
}

Test(burst, closing_costs_nothing)
{
	struct view *v = open_writer();

	write_into_burst(v);
	view_close(v);
	cr_assert_eq(stored_batches(dir, false), progress->written);
}

Test(burst, a_megabyte_is_none)
{
	struct view *v = open_writer();

	write_batches(v, (1 << 20) / VALUE_BYTES);
	cr_assert_not(is_in_burst());
	view_close(v);
}

static void *keep_writing(void *v)
{
	for (; !progress->stop; (void)usleep(POLL_USEC))
		write_batches(v, 1);
	return NULL;
}

Test(burst, readers_and_backups_find_every_batch)
{
	struct view *v = open_writer();
	char copy[sizeof dir];
	pthread_t writer;

	(void)snprintf(copy, sizeof copy, "%s/copy", top);
	for (int i = 0; i < ROUNDS; i++) {
		write_into_burst(v);
		uint64_t before = progress->written;
		progress->stop = false;
		cr_assert_eq(pthread_create(&writer, NULL, keep_writing, v), 0);
		if (i % 2)
			cr_assert_eq(view_backup(v, copy, NULL), 0);
		cr_assert_geq(stored_batches(i % 2 ? copy : dir, true), before);
		progress->stop = true;
		pthread_join(writer, NULL);
		(void)rmtree(copy);
	}
	view_close(v);
}

static bool always(void *arg)
{
	return true;
}

static uint64_t property(struct view *v, const char *name)
{
	uint64_t value = 0;

	cr_assert_eq(rocksdb_property_int_cf(v->db, v->cf[VIEW_PART], name, &value), 0);
	return value;
}

static unsigned long newest_table(struct view *v)
{
	const rocksdb_livefiles_t *tables = rocksdb_livefiles(v->db);
	unsigned long newest = 0;

	for (int i = 0; i < rocksdb_livefiles_count(tables); i++) {
		unsigned long number = strtoul(rocksdb_livefiles_name(tables, i) + 1, NULL, 10);

		if (!strcmp(rocksdb_livefiles_column_family_name(tables, i), "part") && number > newest)
			newest = number;
	}
	rocksdb_livefiles_destroy(tables);
	return newest;
}

/* Flushes a new table of events, and returns whether RocksDB writes any table again. */
static bool is_written_again(struct view *v)
{
	rocksdb_flushoptions_t *flush = rocksdb_flushoptions_create();
	char *error = NULL;

	write_batches(v, 10);
	v->now.tip.pos = progress->written;
	rocksdb_flush_cf(v->db, flush, v->cf[VIEW_PART], &error);
	rocksdb_flushoptions_destroy(flush);
	cr_assert_null(error, "%s", error);
	unsigned long flushed = newest_table(v);
	write_batches(v, 1);
	rocksdb_release_snapshot(v->db, rocksdb_create_snapshot(v->db));
	while (property(v, "rocksdb.compaction-pending") || property(v, "rocksdb.num-running-compactions"))
		(void)usleep(POLL_USEC);
	return newest_table(v) != flushed;
}

Test(burst, tables_above_a_floor_are_written_once)
{
	struct view *v = NULL;

	cr_assert_eq(view_open(dir, false, &v, NULL), 0);
	cr_assert(is_written_again(v), "RocksDB needs no floors any more");
	for (int round = 0; round < 2; round++) {
		v->now.tip.pos = progress->written;
		view__floors_add(v);
		for (int table = 0; table < 6; table++)
			cr_assert_not(is_written_again(v), "round %d, table %d", round, table);
		cr_assert(view_compact(v, always, NULL));
	}
	view__floors_add(v);
	view_close(v);
	cr_assert_eq(stored_batches(dir, true), progress->written);
}
