/* exec/cgroup/cgroup_task.c: see cgroup_task.h. */
#include "exec/cgroup/cgroup_task.h"

#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

void exe_cgroup_task_path(const char *step, uint32_t task, char ret[EXE_CGROUP_FILE])
{
	(void)snprintf(ret, EXE_CGROUP_FILE, "%s/task_%u", step, task);
}

/* Controllers can share a hierarchy, as all do with cgroup v2. */
static struct exe_cgroup_host task_hierarchies(const struct exe_cgroup_host *host)
{
	struct exe_cgroup_host own = *host;

	for (int c = 0; c < EXE_CONTROLLERS; c++)
		if (strcmp(host->mount[c], host->mount[EXE_MEMORY]) != 0 &&
		    strcmp(host->mount[c], host->mount[EXE_DEVICES]) != 0)
			own.mount[c][0] = 0;
	return own;
}

int exe_cgroup_task_make(const struct exe_cgroup_host *host, const char *step, uint32_t task,
			 const struct exe_cgroup_limits *limits, struct exe_cgroup_door *ret,
			 struct mu_err *err)
{
	struct exe_cgroup_host own = task_hierarchies(host);
	struct exe_cgroup_door of_task;
	char path[EXE_CGROUP_FILE];

	exe_cgroup_task_path(step, task, path);
	if (exe_cgroup_make(&own, path, limits, err) || exe_cgroup_open(&own, path, &of_task, err))
		return err->code;
	if (exe_cgroup_open(host, step, ret, err)) {
		exe_cgroup_close(&of_task);
		return err->code;
	}
	for (int c = 0; c < EXE_CONTROLLERS; c++) {
		if (of_task.fd[c] < 0)
			continue;
		close(ret->fd[c]);
		ret->fd[c] = of_task.fd[c];
	}
	return 0;
}

int exe_cgroup_open_beside_tasks(const struct exe_cgroup_host *host, const char *step,
				 struct exe_cgroup_door *ret, struct mu_err *err)
{
	char path[EXE_CGROUP_FILE];

	if (host->kind != EXE_CGROUP_V2)
		return exe_cgroup_open(host, step, ret, err);
	(void)snprintf(path, sizeof path, "%s/task_special", step);
	int code = exe__v2_level(host, step, path, err);

	return code ? code : exe_cgroup_open(host, path, ret, err);
}

struct exe_cgroup_memory exe_cgroup_memory(const struct exe_cgroup_host *host, const char *path)
{
	static const struct names {
		const char *anonymous, *shared, *mapped, *peak_file;
	} v1 = {"total_rss", "total_shmem", "total_mapped_file", "memory.max_usage_in_bytes"},
	  v2 = {"anon", "shmem", "file_mapped", "memory.peak"};
	const struct names *names = host->kind == EXE_CGROUP_V1 ? &v1 : &v2;
	const char *mount = host->mount[EXE_MEMORY];
	uint64_t anonymous = exe__cgroup_number(mount, path, "memory.stat", names->anonymous);
	uint64_t shared = exe__cgroup_number(mount, path, "memory.stat", names->shared);
	uint64_t mapped = exe__cgroup_number(mount, path, "memory.stat", names->mapped);

	/* Shared memory that is mapped is in both counters. */
	return (struct exe_cgroup_memory){.resident_bytes = anonymous + MAX(shared, mapped),
					  .peak_bytes =
					      exe__cgroup_number(mount, path, names->peak_file, NULL)};
}
