/* log/os/safe_open.c: see safe_open.h. Each component is pinned with O_PATH before it is checked, so it cannot be
 * exchanged between the check and its use. */
#include "log/os/safe_open.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/magic.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <unistd.h>

enum { LINKS_MAX = 16, STALE_RETRIES = 8 };

struct walk {
	mode_t mode;
	unsigned links;
};

static int resolve(struct walk *w, int start, const char *path, int flags);

static int fail(int error)
{
	errno = error;
	return -1;
}

/* Closes FD, and returns RESULT with its errno. */
static int close_and_return(int fd, int result)
{
	int error = errno;

	close(fd);
	errno = error;
	return result;
}

static bool belongs_to(int fd, uid_t owner)
{
	struct stat st;

	return fstat(fd, &st) == 0 && st.st_uid == owner;
}

static int follow_link(struct walk *w, int dir, int link, uid_t owner, int flags)
{
	char target[PATH_MAX] = "";

	if (flags & O_NOFOLLOW || ++w->links > LINKS_MAX)
		return fail(ELOOP);
	if (readlinkat(link, "", target, sizeof target - 1) < 0)
		return -1;
	if (owner == 0)
		return resolve(w, dir, target, flags);
	int fd = resolve(w, dir, target, flags & ~O_CREAT);

	if (fd < 0)
		return fail(EXDEV);
	return belongs_to(fd, owner) ? fd : close_and_return(fd, fail(EXDEV));
}

static int open_component(struct walk *w, int dir, const char *name, int flags)
{
	struct statfs fs;
	struct stat st;

	/* Links such as /proc/self/fd/1, behind /dev/stdout, have no path as their target. */
	if (fstatfs(dir, &fs) == 0 && fs.f_type == PROC_SUPER_MAGIC)
		return openat(dir, name, O_PATH | O_CLOEXEC);
	/* Only O_DIRECTORY triggers an automount. */
	int fd = openat(dir, name, O_PATH | O_NOFOLLOW | O_DIRECTORY | O_CLOEXEC);

	if (fd < 0 && errno == ENOENT && flags & O_CREAT)
		fd = openat(dir, name, O_RDONLY | O_CREAT | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC, w->mode);
	else if (fd < 0)
		fd = openat(dir, name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
	if (fd < 0)
		return -1;
	if (fstat(fd, &st))
		return close_and_return(fd, -1);
	if (S_ISLNK(st.st_mode))
		return close_and_return(fd, follow_link(w, dir, fd, st.st_uid, flags));
	if ((flags & O_ACCMODE) != O_RDONLY && S_ISREG(st.st_mode) && st.st_nlink > 1 &&
	    !belongs_to(dir, 0) && !belongs_to(dir, st.st_uid))
		return close_and_return(fd, fail(EXDEV));
	return fd;
}

/* FLAGS apply to the last component. */
static int resolve(struct walk *w, int start, const char *path, int flags)
{
	int fd = openat(start, *path == '/' ? "/" : ".", O_PATH | O_CLOEXEC);

	for (path += strspn(path, "/"); fd >= 0 && *path;) {
		char name[NAME_MAX + 1] = "";
		size_t len = strcspn(path, "/");

		if (len > NAME_MAX)
			return close_and_return(fd, fail(ENAMETOOLONG));
		memcpy(name, path, len);
		path += len + strspn(path + len, "/");
		fd = close_and_return(fd, open_component(w, fd, name, *path ? 0 : flags));
	}
	return fd;
}

static int open_checked(const char *path, int flags, mode_t mode)
{
	char pinned[32];
	int fd = resolve(&(struct walk){.mode = mode}, AT_FDCWD, path, flags);

	if (fd < 0)
		return -1;
	/* Not /proc/self: the thread may have a descriptor table of its own. */
	(void)snprintf(pinned, sizeof pinned, "/proc/thread-self/fd/%d", fd);
	return close_and_return(fd, open(pinned, (flags & ~(O_CREAT | O_NOFOLLOW)) | O_CLOEXEC, mode));
}

int safe_open(const char *path, int flags, mode_t mode)
{
	if (geteuid() != 0 || !*path)
		return open(path, flags | O_CLOEXEC, mode);
	int fd = open_checked(path, flags, mode);

	/* Another host has replaced a pinned component. Each failure takes one out of this host's cache. */
	for (int tries = 0; fd < 0 && errno == ESTALE && tries < STALE_RETRIES; tries++)
		fd = open_checked(path, flags, mode);
	return fd;
}

const char *safe_open_error(int error)
{
	return error == EXDEV ? "the path has a link that another account controls (remove the link, or give "
				"it to root with chown -h)"
			      : strerror(error);
}
