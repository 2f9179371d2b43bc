/* exec/stepd/shepherd_device.c: see shepherd_device.h. */
#include "exec/stepd/shepherd_device.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "exec/stepd/shepherd_group.h"

enum { MEMORY_MAJOR = 1, NULL_MINOR = 3 };

/* A file's type never changes, so its server is not asked. That would fail if another host has removed the file. */
static bool read_type(int fd, struct statx *ret)
{
	return statx(fd, "", AT_EMPTY_PATH | AT_STATX_DONT_SYNC, STATX_TYPE, ret) == 0;
}

mode_t shep_file_type(int fd)
{
	struct statx st;

	return read_type(fd, &st) ? st.stx_mode & S_IFMT : 0;
}

static bool is_filtered(const struct statx *st)
{
	if (S_ISCHR(st->stx_mode))
		return st->stx_rdev_major != MEMORY_MAJOR || st->stx_rdev_minor != NULL_MINOR;
	return S_ISBLK(st->stx_mode);
}

/* The kernel is asked, because the filters of the job and of the site count too. access(2) applies them as open(2)
 * does, without calling the driver. Only they give EPERM; the file's mode was checked with the user's rights. */
static bool filter_allows(int fd, int flags)
{
	char path[32];

	(void)snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
	return access(path, (flags & O_ACCMODE) == O_RDONLY ? R_OK : W_OK) == 0 || errno == EACCES;
}

bool shep_device_allowed(const struct shep_step *s, int fd, int flags)
{
	struct exe_cgroup_host host = s->host;
	struct exe_cgroup_door cgroup;
	struct mu_err err = {0};
	struct statx st;
	int enter_errno, status = -1;

	if (!read_type(fd, &st))
		return false;
	if (!is_filtered(&st))
		return true;
	if ((!host.kind && exe_cgroup_probe_for(s->order->cgroup, &host, &err)) ||
	    shep_group_open(&host, s->order, &cgroup, &err))
		return false;
	pid_t pid = exe_cgroup_fork(&cgroup, &enter_errno);

	if (pid == 0)
		_exit(!enter_errno && filter_allows(fd, flags) ? 0 : 1);
	exe_cgroup_close(&cgroup);
	while (pid > 0 && waitpid(pid, &status, 0) < 0 && errno == EINTR) {
	}
	return status == 0;
}
