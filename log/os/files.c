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

static void sync_parent(const char *path)
{
	char copy[PATH_MAX];

	(void)snprintf(copy, sizeof copy, "%s", path);
	int fd = open(dirname(copy), O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	if (fd < 0)
		return;
	(void)fsync(fd);
	close(fd);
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

static int write_all(int fd, mode_t mode, struct mu_view content)
{
	for (size_t done = 0; done < content.len;) {
		ssize_t n = write(fd, content.data + done, content.len - done);

		if (n < 0 && errno != EINTR)
			return -errno;
		done += n > 0 ? (size_t)n : 0;
	}
	return fchmod(fd, mode) || fsync(fd) ? -errno : 0;
}

static int publish(const char *path, mode_t mode, struct mu_view content, bool replace)
{
	char temporary[PATH_MAX];

	if (snprintf(temporary, sizeof temporary, "%s.XXXXXX", path) >= (int)sizeof temporary)
		return -ENAMETOOLONG;
	int fd = mkostemp(temporary, O_CLOEXEC);

	if (fd < 0)
		return -errno;
	int rc = write_all(fd, mode, content);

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
