/* exec/common/open_mark.h: lets the agent give up a batch script whose input or output file cannot be opened in time.
 *
 * While the step daemon opens such a file, a symbolic link in the run's spool directory holds its process ID and the
 * time. Whoever removes the link decides: the daemon goes on only if it did, so a script that the agent has given up
 * never starts. DIR is a descriptor of that directory, or of the spool with the directory's name as RUN. */
#ifndef EXEC_COMMON_OPEN_MARK_H
#define EXEC_COMMON_OPEN_MARK_H

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "exec/common/spool.h"

#define EXE_OPEN_MARK "step_batch.opening"

struct exe_open_mark {
	pid_t pid;
	int64_t since_boot_usec;
};

/* False if the link cannot be made, and then must not be removed. */
static inline bool exe_open_mark_set(int dir)
{
	char text[48];

	(void)snprintf(text, sizeof text, "%d %lld", getpid(), (long long)exe_boot_usec());
	return symlinkat(text, dir, EXE_OPEN_MARK) == 0;
}

/* False if the other side has removed it. */
static inline bool exe_open_mark_remove(int dir, const char *run)
{
	char path[128];

	(void)snprintf(path, sizeof path, "%s/" EXE_OPEN_MARK, run);
	return unlinkat(dir, path, 0) == 0 || errno != ENOENT;
}

static inline bool exe_open_mark_read(int dir, const char *run, struct exe_open_mark *ret)
{
	char path[128], text[48] = "", *rest;

	(void)snprintf(path, sizeof path, "%s/" EXE_OPEN_MARK, run);
	if (readlinkat(dir, path, text, sizeof text - 1) < 0)
		return false;
	ret->pid = (pid_t)strtol(text, &rest, 10);
	ret->since_boot_usec = strtoll(rest, NULL, 10);
	return ret->pid > 0;
}

#endif
