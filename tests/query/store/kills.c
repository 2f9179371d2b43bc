/* A kill loses no batch of a busy writer, and readers and backups beside it find every batch. */
#include <assert.h>
#include <criterion/criterion.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "log/os/rmtree.h"
#include "query/store/store.h"

enum { VALUE_BYTES = 16 * 1024, POLL_USEC = 2000, ROUNDS = 4, BATCHES_PAST_BUFFER = 1200 };

/* Every batch has a key in each of these, but its bulk goes to the first, whose buffer is then full long before the others. */
static const enum view_cf families[] = {VIEW_BLOB, VIEW_HIST, VIEW_PART};

static char top[] = "/tmp/muster-kills-XXXXXX", dir[sizeof top + 8];
struct progress {
	_Atomic uint64_t written;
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

TestSuite(kills, .init = start, .fini = finish);

/* Criterion's assertions do not work in a forked process. */
static void require(int code)
{
	assert(code == 0);
}

static struct view *open_writer(void)
{
	struct view *v = NULL;

	require(view_open(dir, false, &v, NULL));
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

Test(kills, a_kill_loses_nothing)
{
	int status;
	pid_t pid = fork();

	if (!pid) {
		write_batches(open_writer(), BATCHES_PAST_BUFFER);
		(void)raise(SIGKILL);
	}
	cr_assert_eq(waitpid(pid, &status, 0), pid);
	cr_assert(WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL);
	cr_assert_eq(stored_batches(dir, true), BATCHES_PAST_BUFFER);
	cr_assert_eq(stored_batches(dir, false), BATCHES_PAST_BUFFER);
}

static void *keep_writing(void *v)
{
	for (; !progress->stop; (void)usleep(POLL_USEC))
		write_batches(v, 1);
	return NULL;
}

Test(kills, readers_and_backups_find_every_batch)
{
	struct view *v = open_writer();
	char copy[sizeof dir];
	pthread_t writer;

	(void)snprintf(copy, sizeof copy, "%s/copy", top);
	for (int i = 0; i < ROUNDS; i++) {
		write_batches(v, BATCHES_PAST_BUFFER / ROUNDS);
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
