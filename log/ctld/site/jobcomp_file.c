/* log/ctld/site/jobcomp_file.c: see jobcomp_file.h. */
#include "log/ctld/site/jobcomp_file.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "log/os/fds.h"
#include "log/os/files.h"

/* Reads up to MAX bytes from the end of a regular file. A device has no end to read. */
static int read_tail(int fd, size_t max, struct mu_buf *tail)
{
	struct stat st;

	if (fstat(fd, &st))
		return -1;
	size_t len = !S_ISREG(st.st_mode) ? 0 : (size_t)st.st_size < max ? (size_t)st.st_size : max;
	ssize_t got = len ? pread(fd, mu_buf_grow(tail, len), len, st.st_size - (off_t)len) : 0;

	tail->len = got > 0 ? (size_t)got : 0;
	return got < 0 ? -1 : 0;
}

/* The longest end of TAIL that starts a line and with which LINES begins. */
static size_t written_bytes(const struct mu_buf *tail, struct mu_view lines)
{
	for (size_t at = 0; at < tail->len; at++) {
		size_t len = tail->len - at;

		if (len <= lines.len && (at == 0 || tail->data[at - 1] == '\n') &&
		    memcmp(tail->data + at, lines.data, len) == 0)
			return len;
	}
	return 0;
}

static int append(int fd, struct mu_view lines)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf tail = {0};

	if (read_tail(fd, lines.len + 1, &tail))
		return -1;
	size_t done = written_bytes(&tail, lines);

	/* Another attempt broke off in a line that has since been delivered elsewhere. */
	if (!done && tail.len && tail.data[tail.len - 1] != '\n' && write(fd, "\n", 1) < 0)
		return -1;
	if (files_write_fd(fd, lines.data + done, lines.len - done))
		return -1;
	return fdatasync(fd) && errno != EINVAL ? -1 : 0;
}

struct appending {
	const char *path;
	mode_t mode;
	struct mu_view lines;
	int error;
};

/* On a thread of its own, so that the file is hidden from the processes that musterd starts. */
static void *open_and_append(void *arg)
{
	struct appending *job = arg;

	(void)fds_isolate_thread(-1, -1);
	int fd = open(job->path, O_RDWR | O_APPEND | O_CREAT | O_CLOEXEC | O_NOCTTY, job->mode);

	job->error = fd < 0 || append(fd, job->lines) ? errno : 0;
	if (fd >= 0 && close(fd) && !job->error)
		job->error = errno;
	return NULL;
}

int jobcomp_append(const char *path, mode_t mode, struct mu_view lines, struct mu_err *err)
{
	if (path[0] != '/')
		return mu_fail(err, MU_EIO, "JobCompLoc=%s must be an absolute path", path);
	struct appending job = {path, mode, lines, 0};
	pthread_t thread;
	int cause = pthread_create(&thread, NULL, open_and_append, &job);

	if (!cause && pthread_join(thread, NULL) == 0)
		cause = job.error;
	return cause ? mu_fail(err, MU_EIO, "cannot write JobCompLoc=%s: %s", path, strerror(cause)) : 0;
}
