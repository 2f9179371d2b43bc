/* exec/cgroup/cgroup_reuse.c: see cgroup_reuse.h. */
#include "exec/cgroup/cgroup_reuse.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "exec/cgroup/cgroup_base.h"

enum { CPU_LIST_BYTES = 4096 };

static bool is_reused(int controller)
{
	return controller == EXE_CPUSET || controller == EXE_FREEZER || controller == EXE_CPUACCT;
}

bool exe_cgroup_split(const struct exe_cgroup_host *host, struct exe_cgroup_parts *ret)
{
	/* The removal of a memory cgroup is what proves that a job has left no process. */
	if (host->kind != EXE_CGROUP_V1 || !host->mount[EXE_MEMORY][0] || !host->mount[EXE_CPUSET][0])
		return false;
	for (int c = 0; c < EXE_CONTROLLERS; c++)
		for (int other = 0; host->mount[c][0] && other < c; other++)
			if (is_reused(c) != is_reused(other) &&
			    strcmp(host->mount[c], host->mount[other]) == 0)
				return false;
	ret->reused = ret->fresh = *host;
	for (int c = 0; c < EXE_CONTROLLERS; c++)
		(is_reused(c) ? &ret->fresh : &ret->reused)->mount[c][0] = 0;
	return true;
}

static bool file_is(const char *mount, const char *path, const char *file, const char *expected)
{
	char text[32];

	return exe__cgroup_read(mount, path, file, text, sizeof text) == 0 && strcmp(text, expected) == 0;
}

/* Whether PATH has COUNT child cgroups. Each adds a link to its directory. */
static bool has_children(const char *mount, const char *path, const char *below, nlink_t count)
{
	struct exe_cgroup_name name;
	struct stat st;

	exe_cgroup_name(mount, path, below, &name);
	return fstatat(name.dir, name.relative, &st, 0) == 0 && st.st_nlink == 2 + count;
}

/* A job that has root's rights can create cgroups. A batch script has no cpuset cgroup of its own. */
static bool has_only_batch_step(const struct exe_cgroup_host *reused, const char *job)
{
	for (int c = 0; c < EXE_CONTROLLERS; c++) {
		const char *mount = reused->mount[c];
		bool has_step = c != EXE_CPUSET;

		if (!mount[0])
			continue;
		if (!has_children(mount, job, NULL, has_step))
			return false;
		if (has_step && !has_children(mount, job, "step_batch", 0))
			return false;
	}
	return true;
}

bool exe_cgroup_set_aside(const struct exe_cgroup_parts *parts, const char *job, const char *idle)
{
	const char *freezer = parts->reused.mount[EXE_FREEZER];

	/* The step daemon has found its own cgroup empty. A step's state is FROZEN whenever its job's is. */
	if (!exe_cgroup_vanish(&parts->fresh, job) || !file_is(freezer, job, "tasks", "") ||
	    !file_is(freezer, job, "step_batch/freezer.state", "THAWED\n") ||
	    !has_only_batch_step(&parts->reused, job))
		return false;
	if (exe_cgroup_rename(&parts->reused, job, idle, NULL) == 0)
		return true;
	exe_cgroup_remove(&parts->reused, idle, NULL);
	return false;
}

/* Not every kernel resets cpuacct.stat together with cpuacct.usage. */
static bool reset_cpu_time(const char *mount, const char *path)
{
	return !mount[0] || (exe__cgroup_write(mount, path, "cpuacct.usage", "0") == 0 &&
			     file_is(mount, path, "cpuacct.stat", "user 0\nsystem 0\n"));
}

/* Whether the cpuset IDLE has WANTED in FILE or, if that is NULL, the same as its parent. */
static bool cpuset_has(const char *mount, const char *idle, const char *file, const char *wanted)
{
	char parent[EXE_CGROUP_PATH], inherited[CPU_LIST_BYTES], own[CPU_LIST_BYTES];

	if (exe__cgroup_read(mount, idle, file, own, sizeof own) || !strchr(own, '\n'))
		return false;
	if (wanted) {
		*strchr(own, '\n') = 0;
		return strcmp(own, wanted) == 0;
	}
	(void)snprintf(parent, sizeof parent, "%.*s", (int)(strrchr(idle, '/') - idle), idle);
	return exe__cgroup_read(mount, parent, file, inherited, sizeof inherited) == 0 &&
	       strcmp(own, inherited) == 0;
}

bool exe_cgroup_take_over(const struct exe_cgroup_parts *parts, const char *idle, const char *job,
			  const struct exe_cgroup_limits *limits)
{
	const char *cpuacct = parts->reused.mount[EXE_CPUACCT], *cpuset = parts->reused.mount[EXE_CPUSET];
	char step[EXE_CGROUP_FILE];

	(void)snprintf(step, sizeof step, "%s/step_batch", idle);
	if (cpuset_has(cpuset, idle, "cpuset.cpus", limits->cpus) &&
	    cpuset_has(cpuset, idle, "cpuset.mems", limits->mems) && reset_cpu_time(cpuacct, step) &&
	    reset_cpu_time(cpuacct, idle) && exe_cgroup_rename(&parts->reused, idle, job, NULL) == 0)
		return true;
	exe_cgroup_remove(&parts->reused, idle, NULL);
	return false;
}
