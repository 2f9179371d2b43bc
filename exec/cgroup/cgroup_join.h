/* exec/cgroup/cgroup_join.h: moving a running process into an existing cgroup. */
#ifndef EXEC_CGROUP_CGROUP_JOIN_H
#define EXEC_CGROUP_CGROUP_JOIN_H

#include "exec/cgroup/cgroup.h"

bool exe_cgroup_exists(const struct exe_cgroup_host *host, const char *path);

/* Moves the calling process, which has one thread, into PATH. It creates nothing, so it fails once the job has
 * ended. After a failure the process may be in the cgroup of some v1 controllers. 0 or MU_EIO. */
int exe_cgroup_join(const struct exe_cgroup_host *host, const char *path, struct mu_err *err);

#endif
