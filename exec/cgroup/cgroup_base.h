/* exec/cgroup/cgroup_base.h: open descriptors of one cgroup, from which the paths below it are resolved.
 *
 * The kernel takes a lock for each component of a path in sysfs or a cgroup file system, and a launch resolves about 60
 * such paths. The descriptors belong to the process, and only its main thread may use cgroups while they are open. */
#ifndef EXEC_CGROUP_CGROUP_BASE_H
#define EXEC_CGROUP_CGROUP_BASE_H

#include "exec/cgroup/cgroup.h"

/* Opens the parent of PATH, in each hierarchy that has it. Call this before the cgroups of each job or step are made,
 * or else call exe_cgroup_base_close: the parent may have been replaced since the last job. */
void exe_cgroup_base_open(const struct exe_cgroup_host *host, const char *path);
void exe_cgroup_base_close(void);
/* The open descriptors, and -1 for the others. */
void exe_cgroup_base_descriptors(int ret[EXE_CONTROLLERS]);

/* MOUNT/PATH or MOUNT/PATH/FILE, as the arguments of a system call such as openat(2). */
struct exe_cgroup_name {
	int dir;
	const char *relative; /* points into FULL */
	char full[EXE_CGROUP_FILE];
};

/* FILE may be NULL. A name that is too long is cut. */
void exe_cgroup_name(const char *mount, const char *path, const char *file, struct exe_cgroup_name *ret);

#endif
