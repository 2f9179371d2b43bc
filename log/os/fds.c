/* log/os/fds.c: see fds.h. */
#include "log/os/fds.h"

#include <dirent.h>
#include <fcntl.h>
#include <sched.h>
#include <stdlib.h>
#include <unistd.h>

static void close_one(int fd, int flags)
{
	if (flags & CLOSE_RANGE_CLOEXEC)
		(void)fcntl(fd, F_SETFD, FD_CLOEXEC);
	else
		close(fd);
}

static void close_listed(int dir, unsigned first, unsigned last, int flags)
{
	struct dirent64 block[8];

	for (ssize_t len; (len = getdents64(dir, block, sizeof block)) > 0;) {
		for (ssize_t at = 0; at < len;) {
			const struct dirent64 *entry = (void *)((char *)block + at);
			unsigned long fd = strtoul(entry->d_name, NULL, 10);

			if (entry->d_name[0] != '.' && fd >= first && fd <= last && (int)fd != dir)
				close_one((int)fd, flags);
			at += entry->d_reclen;
		}
	}
}

void fds_close_range(unsigned first, unsigned last, int flags)
{
	if (first > last || close_range(first, last, flags) == 0)
		return;
	int dir = open("/proc/thread-self/fd", O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	if (dir >= 0) {
		close_listed(dir, first, last, flags);
		close(dir);
		return;
	}
	for (long fd = first, end = sysconf(_SC_OPEN_MAX); fd < end && fd <= last; fd++)
		close_one((int)fd, flags);
}

int fds_isolate_thread(int keep_a, int keep_b)
{
	const int keep[] = {keep_a < keep_b ? keep_a : keep_b, keep_a < keep_b ? keep_b : keep_a};
	int first = STDERR_FILENO + 1, end = keep[1] < first ? first : keep[1] + 1;

	if (close_range((unsigned)end, ~0U, CLOSE_RANGE_UNSHARE) && unshare(CLONE_FILES))
		return -1;
	for (size_t i = 0; i < 2; i++) {
		if (keep[i] < first)
			continue;
		fds_close_range((unsigned)first, (unsigned)keep[i] - 1, 0);
		first = keep[i] + 1;
	}
	fds_close_range((unsigned)first, ~0U, 0);
	return 0;
}
