/* A write-ahead log that has met a full disk is not written again, although RocksDB finds free space and resumes. */
#include <criterion/criterion.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "log/os/rmtree.h"
#include "query/store/store.h"

enum { DESCRIPTORS = 256, WRITES = 100, PAUSE_USEC = 10000 };

static char dir[] = "/tmp/muster-full-disk-XXXXXX";

static int find_log_descriptor(void)
{
	for (int fd = 0; fd < DESCRIPTORS; fd++) {
		char link[32], target[PATH_MAX] = "";

		(void)snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
		if (readlink(link, target, sizeof target - 1) > 0 && strstr(target, dir) &&
		    strstr(target, ".log"))
			return fd;
	}
	return -1;
}

static int write_key(struct view *v)
{
	rocksdb_writebatch_t *wb = rocksdb_writebatch_create();

	view__put(v, wb, VIEW_BLOB, "key", 3, "x", 1);
	int code = view__write(v, wb, "testing", NULL);
	rocksdb_writebatch_destroy(wb);
	return code;
}

Test(full_disk, later_writes_fail_until_the_next_opening)
{
	struct view *v = NULL;

	cr_assert_not_null(mkdtemp(dir));
	cr_assert_eq(view_open(dir, false, &v, NULL), 0);
	/* After the second opening the write buffers are empty, so RocksDB keeps its log when it resumes. */
	view_close(v);
	cr_assert_eq(view_open(dir, false, &v, NULL), 0);
	int log = find_log_descriptor(), full = open("/dev/full", O_WRONLY | O_CLOEXEC);

	cr_assert(log >= 0 && full >= 0 && dup2(full, log) == log);
	cr_assert_eq(write_key(v), MU_EDISKFULL);
	close(full);
	for (int i = 0; i < WRITES; i++) {
		(void)usleep(PAUSE_USEC);
		cr_assert_eq(write_key(v), MU_EDISKFULL);
	}
	cr_expect_eq(view_sync(v, NULL), MU_EDISKFULL);
	view_close(v);
	cr_assert_eq(view_open(dir, false, &v, NULL), 0);
	cr_expect_eq(write_key(v), 0);
	view_close(v);
	cr_expect_eq(rmtree(dir), 0);
}
