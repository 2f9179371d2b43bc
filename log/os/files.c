/* log/os/files.c: see files.h. */
#include "log/os/files.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "log/os/safe_open.h"

int files_read_fd(int fd, size_t max, struct mu_buf *out)
{
	char piece[16384];

	mu_buf_str(out, "");
	for (size_t start = out->len; out->len - start <= max;) {
		ssize_t n = TEMP_FAILURE_RETRY(read(fd, piece, sizeof piece));

		if (n <= 0)
			return n ? -errno : 0;
		mu_buf_add(out, piece, (size_t)n);
	}
	return -EFBIG;
}

int files_read(int dir, const char *path, int flags, size_t max, struct mu_buf *out)
{
	mu_buf_str(out, "");
	int fd = openat(dir, path, O_RDONLY | O_CLOEXEC | flags);

	if (fd < 0)
		return -errno;
	int rc = files_read_fd(fd, max, out);

	close(fd);
	return rc;
}

ssize_t files_read_start(const char *path, char *out, size_t size)
{
	int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	ssize_t len = fd < 0 ? -errno : 0;

	for (ssize_t n = 1; n && len >= 0 && (size_t)len + 1 < size;) {
		n = TEMP_FAILURE_RETRY(read(fd, out + len, size - 1 - (size_t)len));
		len = n < 0 ? -errno : len + n;
	}
	if (fd >= 0)
		close(fd);
	out[len < 0 ? 0 : len] = 0;
	return len;
}

int files_write_fd(int fd, const void *data, size_t len)
{
	for (size_t done = 0; done < len;) {
		ssize_t n = TEMP_FAILURE_RETRY(write(fd, (const char *)data + done, len - done));

		if (n == 0)
			errno = EIO;
		if (n <= 0)
			return -errno;
		done += (size_t)n;
	}
	return 0;
}

int files_write(int dir, const char *path, int flags, mode_t mode, const void *data, size_t len)
{
	int sync = flags & O_SYNC; /* which includes O_DSYNC */
	int fd = openat(dir, path, O_WRONLY | O_CLOEXEC | (flags & ~sync), mode);

	if (fd < 0)
		return -errno;
	int rc = files_write_fd(fd, data, len);

	if (!rc && sync && (sync == O_DSYNC ? fdatasync(fd) : fsync(fd)))
		rc = -errno;
	return close(fd) && !rc ? -errno : rc;
}

int files_sync_dir(const char *path)
{
	int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	int rc = fd < 0 || fsync(fd) ? -errno : 0;

	if (fd >= 0)
		close(fd);
	return rc;
}

static void sync_parent(const char *path)
{
	char copy[PATH_MAX];

	(void)snprintf(copy, sizeof copy, "%s", path);
	(void)files_sync_dir(dirname(copy));
}

static int make_dir(const char *path, mode_t mode)
{
	char above[PATH_MAX], last[PATH_MAX];

	(void)snprintf(above, sizeof above, "%s", path);
	(void)snprintf(last, sizeof last, "%s", path);
	const char *name = basename(last);
	int parent = safe_open(dirname(above), O_PATH | O_DIRECTORY, 0);

	if (parent < 0)
		return -errno;
	int rc =
	    mkdirat(parent, name, mode) || fchmodat(parent, name, mode, AT_SYMLINK_NOFOLLOW) ? -errno : 0;

	close(parent);
	if (!rc)
		sync_parent(path);
	return rc == -EEXIST ? 0 : rc;
}

int files_make_parents(const char *path)
{
	char part[PATH_MAX];
	size_t len = strlen(path);

	if (len >= sizeof part)
		return -ENAMETOOLONG;
	while (len > 1 && path[len - 1] == '/')
		len--;
	for (size_t i = 1; i < len; i++) {
		if (path[i] != '/')
			continue;
		memcpy(part, path, i);
		part[i] = '\0';
		int rc = make_dir(part, 0755);

		if (rc)
			return rc;
	}
	return 0;
}

int files_make_dirs(const char *path, mode_t mode)
{
	int rc = files_make_parents(path);

	return rc ? rc : make_dir(path, mode);
}

static int publish(const char *path, mode_t mode, struct mu_view content, bool replace)
{
	char temporary[PATH_MAX];

	if (snprintf(temporary, sizeof temporary, "%s.XXXXXX", path) >= (int)sizeof temporary)
		return -ENAMETOOLONG;
	int fd = mkostemp(temporary, O_CLOEXEC);

	if (fd < 0)
		return -errno;
	int rc = files_write_fd(fd, content.data, content.len);

	if (!rc && (fchmod(fd, mode) || fsync(fd)))
		rc = -errno;
	close(fd);
	/* link(2) never replaces a file, and unlike RENAME_NOREPLACE it works on NFS. */
	if (!rc && (replace ? rename(temporary, path) : link(temporary, path)))
		rc = -errno;
	if (rc || !replace)
		(void)unlink(temporary);
	if (!rc)
		sync_parent(path);
	return rc;
}

int files_create(const char *path, mode_t mode, struct mu_view content)
{
	return publish(path, mode, content, false);
}

int files_replace(const char *path, mode_t mode, struct mu_view content)
{
	return publish(path, mode, content, true);
}
