/* exec/cgroup/affinity.h: the CPU mask of a process that has entered a job's cgroup. */
#ifndef EXEC_CGROUP_AFFINITY_H
#define EXEC_CGROUP_AFFINITY_H

#include <sched.h>
#include <string.h>

/* Lets the caller run on every CPU of its cpuset. Since Linux 6.2, joining one keeps a narrower inherited mask. */
static inline void exe_affinity_reset(void)
{
	cpu_set_t all[8]; /* 8,192 CPUs */

	memset(all, 0xff, sizeof all);
	(void)sched_setaffinity(0, sizeof all, all);
}

#endif
