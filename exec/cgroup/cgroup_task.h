/* exec/cgroup/cgroup_task.h: a cgroup for each task of a step, to measure its memory and to confine its devices.
 *
 * STEP is the path of the step's cgroup, and task number N has STEP/task_N. With cgroup v1 that exists only in the memory
 * and devices hierarchies. With v2, a cgroup that has children can hold no process, so the step's other processes are in
 * STEP/task_special. All of them are removed with STEP. */
#ifndef EXEC_CGROUP_CGROUP_TASK_H
#define EXEC_CGROUP_CGROUP_TASK_H

#include "exec/cgroup/cgroup.h"

void exe_cgroup_task_path(const char *step, uint32_t task, char ret[EXE_CGROUP_FILE]);

/* Creates the cgroup of TASK with LIMITS, which concern only memory and devices, and opens it. 0, MU_EIO or MU_ELIMIT. */
int exe_cgroup_task_make(const struct exe_cgroup_host *host, const char *step, uint32_t task,
			 const struct exe_cgroup_limits *limits, struct exe_cgroup_door *ret,
			 struct mu_err *err);

/* As exe_cgroup_open, for a process that is no task, in a step whose tasks have cgroups. */
int exe_cgroup_open_beside_tasks(const struct exe_cgroup_host *host, const char *step,
				 struct exe_cgroup_door *ret, struct mu_err *err);

struct exe_cgroup_memory {
	uint64_t resident_bytes; /* now, without the cache of files that are not mapped */
	uint64_t peak_bytes;	 /* with all cache; 0 if the kernel does not keep it */
};

/* What is charged to the cgroup PATH, which need not be a task's. */
struct exe_cgroup_memory exe_cgroup_memory(const struct exe_cgroup_host *host, const char *path);

#endif
