/* exec/cgroup/cgroup_reuse.h: passing the cgroups of a finished job on to another job.
 *
 * Creating and removing a cgroup costs much more than renaming it, which only cgroup v1 allows. The cpuset,
 * freezer and cpuacct controllers keep nothing of a job that cannot be reset, so their cgroups can be reused. A memory
 * cgroup keeps charges, a pids cgroup its peak, and a devices cgroup rules that cannot be listed, so those are always new. */
#ifndef EXEC_CGROUP_CGROUP_REUSE_H
#define EXEC_CGROUP_CGROUP_REUSE_H

#include "exec/cgroup/cgroup.h"

/* Two hosts that have the controllers of a real one between them. */
struct exe_cgroup_parts {
	struct exe_cgroup_host reused, fresh;
};

/* False if nothing can be reused on HOST. */
bool exe_cgroup_split(const struct exe_cgroup_host *host, struct exe_cgroup_parts *ret);

/* Removes the fresh cgroups of JOB, and renames the others to IDLE, which has the same parent. The only step below JOB
 * is the batch script's, whose fresh cgroups are gone. False if JOB has a process or another cgroup, if it is frozen, or
 * after an error; the caller must then remove JOB. */
bool exe_cgroup_set_aside(const struct exe_cgroup_parts *parts, const char *job, const char *idle);

/* Resets the counters of IDLE and renames it to JOB, if it has the CPUs and memory nodes of LIMITS. Only the fresh
 * cgroups of JOB are then still to be made. Otherwise, this removes IDLE and returns false. */
bool exe_cgroup_take_over(const struct exe_cgroup_parts *parts, const char *idle, const char *job,
			  const struct exe_cgroup_limits *limits);

#endif
