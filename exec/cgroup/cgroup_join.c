/* exec/cgroup/cgroup_join.c: see cgroup_join.h. */
#include "exec/cgroup/cgroup_join.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "exec/cgroup/affinity.h"
#include "exec/cgroup/marked.h"

bool exe_cgroup_exists(const struct exe_cgroup_host *host, const char *path)
{
	struct exe_cgroup_host present;

	if (exe_group_is_marked(path))
		return true;
	exe_cgroup_narrow(host, path, &present);
	return present.mount[EXE_FREEZER][0];
}

int exe_cgroup_join(const struct exe_cgroup_host *host, const char *path, struct mu_err *err)
{
	struct exe_cgroup_door door;

	if (exe_group_is_marked(path)) {
		int refusal = exe__marked_enter(exe__mark_of(path));

		return refusal
			   ? mu_fail(err, MU_EIO, "cannot join the job: RLIMIT_LOCKS: %s", strerror(refusal))
			   : 0;
	}
	if (exe_cgroup_open(host, path, &door, err))
		return MU_EIO;
	/* The freezer comes first. It lists the processes to kill, and one that it lacked would keep the job's other
	 * cgroups from being removed. */
	int error = -exe__cgroup_write(host->mount[EXE_FREEZER], path, "cgroup.procs", "0");

	for (int c = 0; host->kind == EXE_CGROUP_V1 && !error && c < EXE_CONTROLLERS; c++)
		if (door.fd[c] >= 0 && write(door.fd[c], "0", 1) < 0)
			error = errno;
	exe_cgroup_close(&door);
	if (!error)
		exe_affinity_reset();
	return error ? mu_fail(err, MU_EIO, "cannot join cgroup %s: %s", path, strerror(error)) : 0;
}
