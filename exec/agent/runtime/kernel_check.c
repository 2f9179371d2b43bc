/* exec/agent/runtime/kernel_check.c: see kernel_check.h. Features are tried rather than derived from the version,
 * because distributions backport them and seccomp filters deny them. */
#include "exec/agent/runtime/kernel_check.h"

#include <errno.h>
#include <limits.h>
#include <linux/sched.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "log/os/diag.h"

/* The descriptor is invalid, so no process is created. */
static bool has_clone_into_cgroup(void)
{
	struct clone_args args = {.flags = CLONE_INTO_CGROUP, .cgroup = INT_MAX};

	return syscall(SYS_clone3, &args, sizeof args) < 0 && errno == EBADF;
}

/* The root of the hierarchy never has the file. True if it cannot be found out. */
static bool has_v2_freezer(const char *mount)
{
	char dir[EXE_CGROUP_MOUNT + 32], file[sizeof dir + 16];

	(void)snprintf(dir, sizeof dir, "%s/muster-probe.%d", mount, getpid());
	(void)snprintf(file, sizeof file, "%s/cgroup.freeze", dir);
	if (mkdir(dir, 0700))
		return true;
	bool found = access(file, F_OK) == 0;

	rmdir(dir);
	return found;
}

void kernel_check(const struct exe_cgroup_host *host)
{
	if (close_range(INT_MAX, INT_MAX, CLOSE_RANGE_CLOEXEC))
		diag_info("close_range (Linux 5.11) is not available; descriptors are closed one by one");
	if (host->kind != EXE_CGROUP_V2 || has_clone_into_cgroup())
		return;
	if (!has_v2_freezer(host->mount[EXE_FREEZER]))
		diag_fatal("this kernel's cgroup v2 has no cgroup.freeze; use Linux 5.2 or later, or boot "
			   "with cgroup v1");
	diag_info("clone3 into a cgroup (Linux 5.7) is not available; tasks start more slowly");
}
