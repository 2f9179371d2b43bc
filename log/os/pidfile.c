#include "log/os/pidfile.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "log/os/diag.h"
#include "log/os/safe_open.h"

/* The process id in FD; 0 for an empty file; -1 for anything else. */
static long read_pid(int fd)
{
	char text[16] = "";
	char *end = NULL;
	struct stat st;

	if (fstat(fd, &st) || !S_ISREG(st.st_mode) || pread(fd, text, sizeof text - 1, 0) != st.st_size)
		return -1;
	long pid = strtol(text, &end, 10);
	return *end == 0 || strcmp(end, "\n") == 0 ? pid : -1;
}

void pidfile_write(const char *key, const char *path)
{
	int fd = safe_open(path, O_RDWR | O_CREAT | O_NONBLOCK | O_NOCTTY | O_NOFOLLOW | O_CLOEXEC, 0644);

	if (fd >= 0 && read_pid(fd) < 0)
		diag_error("%s=%s is not a PID file and was left unchanged; set another path", key, path);
	else if (fd < 0 || ftruncate(fd, 0) || dprintf(fd, "%d\n", getpid()) < 0)
		diag_error("cannot write %s=%s: %s", key, path, safe_open_error(errno));
	if (fd >= 0)
		close(fd);
}

void pidfile_remove(const char *path)
{
	int fd = open(path, O_RDONLY | O_NONBLOCK | O_NOCTTY | O_NOFOLLOW | O_CLOEXEC);

	if (fd < 0)
		return;
	if (read_pid(fd) == getpid())
		unlink(path);
	close(fd);
}
