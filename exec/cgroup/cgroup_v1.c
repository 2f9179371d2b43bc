/* exec/cgroup/cgroup_v1.c: limits, freezer and counters of the separate hierarchies. */
#include "exec/cgroup/cgroup.h"

#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "exec/cgroup/cgroup_base.h"

enum { FREEZE_POLLS = 100, FREEZE_PAUSE_NSEC = 200000 };

static void parent_of(const char *path, char parent[EXE_CGROUP_PATH])
{
	const char *slash = strrchr(path, '/');
	snprintf(parent, EXE_CGROUP_PATH, "%.*s", slash ? (int)(slash - path) : 1, slash ? path : ".");
}

static bool is_blank(const char *text)
{
	return !text[0] || text[0] == '\n';
}

/* A cpuset admits no process before it has CPUs and memory nodes: each new level takes over its parent's. */
static int inherit(const char *mount, const char *path, const char *file, int depth, struct mu_err *err)
{
	char text[4096], parent[EXE_CGROUP_PATH];
	parent_of(path, parent);
	int code = exe__cgroup_read(mount, parent, file, text, sizeof text);
	/* An agent that was killed may have left the parent without. */
	if (code == 0 && is_blank(text) && depth > 0 && strcmp(parent, ".") != 0) {
		code = inherit(mount, parent, file, depth - 1, err);
		if (code)
			return code;
		code = exe__cgroup_read(mount, parent, file, text, sizeof text);
	}
	if (code == 0)
		code = exe__cgroup_write(mount, path, file, text);
	if (code < 0)
		return mu_fail(err, MU_EIO, "cannot set %s of %s/%s: %s", file, mount, path, strerror(-code));
	return 0;
}

static int inherit_cpuset(const char *mount, const char *path, bool fresh, struct mu_err *err)
{
	static const char *const file[] = {"cpuset.cpus", "cpuset.mems"};
	char text[4096];
	int code = 0;
	for (size_t i = 0; i < 2 && code == 0; i++)
		if (fresh || exe__cgroup_read(mount, path, file[i], text, sizeof text) < 0 || is_blank(text))
			code = inherit(mount, path, file[i], EXE_CGROUP_DEPTH, err);
	return code;
}

/* The directory PATH below one mount, with the parents that are missing. Nearly always only the last is. */
static int make_dir(const struct exe_cgroup_host *host, enum exe_controller c, const char *path, int depth,
		    struct mu_err *err)
{
	struct exe_cgroup_name name;
	char parent[EXE_CGROUP_PATH];
	exe_cgroup_name(host->mount[c], path, NULL, &name);
	bool fresh = mkdirat(name.dir, name.relative, 0755) == 0;
	if (!fresh && errno == ENOENT && depth > 0 && strchr(path, '/')) {
		parent_of(path, parent);
		int code = make_dir(host, c, parent, depth - 1, err);
		if (code)
			return code;
		fresh = mkdirat(name.dir, name.relative, 0755) == 0;
	}
	if (!fresh && errno != EEXIST)
		return mu_fail(err, MU_EIO, "cannot create cgroup %s: %s", name.full, strerror(errno));
	return c == EXE_CPUSET ? inherit_cpuset(host->mount[c], path, fresh, err) : 0;
}

/* Nothing is read from pids: it is needed where it limits. */
static bool is_needed(int c, const struct exe_cgroup_limits *limits)
{
	if (c == EXE_PIDS)
		return limits->pids_max != 0;
	if (c == EXE_CPUSET)
		return !limits->sparse || limits->cpus;
	return c != EXE_DEVICES || !limits->sparse || limits->denied_count;
}

int exe__v1_make(const struct exe_cgroup_host *host, const char *path, const struct exe_cgroup_limits *limits,
		 struct mu_err *err)
{
	int code = 0;
	char parent[EXE_CGROUP_PATH];
	struct exe_cgroup_name name;
	parent_of(path, parent);
	for (int c = 0; c < EXE_CONTROLLERS && code == 0; c++) {
		if (!host->mount[c][0])
			continue;
		exe_cgroup_name(host->mount[c], parent, NULL, &name);
		if (is_needed(c, limits))
			code = make_dir(host, c, path, EXE_CGROUP_DEPTH, err);
		else if (c != EXE_PIDS && faccessat(name.dir, name.relative, F_OK, 0))
			code = make_dir(host, c, parent, EXE_CGROUP_DEPTH, err);
	}
	return code;
}

static int set_memory(const struct exe_cgroup_host *host, const char *path, const char *file, uint64_t value,
		      struct mu_err *err)
{
	char text[32];
	snprintf(text, sizeof text, "%llu", (unsigned long long)value);
	return exe__cgroup_set(host, EXE_MEMORY, path, file, text, err);
}

static int limit_memory(const struct exe_cgroup_host *host, const char *path,
			const struct exe_cgroup_limits *limits, struct mu_err *err)
{
	int code = set_memory(host, path, "memory.limit_in_bytes", limits->memory_bytes, err);
	if (code == 0 && limits->memory_soft_bytes) /* deprecated: some kernels refuse or ignore it */
		set_memory(host, path, "memory.soft_limit_in_bytes", limits->memory_soft_bytes, NULL);
	if (code == 0 && limits->has_swappiness)
		code = set_memory(host, path, "memory.swappiness", limits->swappiness, err);
	if (code || limits->swap_unlimited)
		return code;
	struct exe_cgroup_name name;
	exe_cgroup_name(host->mount[EXE_MEMORY], path, "memory.memsw.limit_in_bytes", &name);
	if (faccessat(name.dir, name.relative, F_OK, 0))
		return 0; /* the kernel does not count swap: memory alone is limited */
	return set_memory(host, path, "memory.memsw.limit_in_bytes", limits->memory_bytes + limits->swap_bytes,
			  err);
}

/* ---- devices ---- */

/* In a group that denies by default, as in a container, a denial removes only the rule with the same numbers.
 * True if a rule with a wildcard still lets D be opened. */
static bool wildcard_allows(const char *list, const struct exe_device *d)
{
	char major_text[16], minor_text[16], kind, rule_major[16], rule_minor[16], rights[4];
	snprintf(major_text, sizeof major_text, "%u", d->major);
	snprintf(minor_text, sizeof minor_text, "%u", d->minor);
	for (int used; sscanf(list, " %c %15[^:]:%15s %3s%n", &kind, rule_major, rule_minor, rights, &used) == 4;
	     list += used)
		if (kind == d->kind && strpbrk(rights, "rw") &&
		    (rule_major[0] == '*' || strcmp(rule_major, major_text) == 0) &&
		    (rule_minor[0] == '*' || strcmp(rule_minor, minor_text) == 0))
			return true;
	return false;
}

static int deny_devices(const struct exe_cgroup_host *host, const char *path,
			const struct exe_cgroup_limits *limits, struct mu_err *err)
{
	char list[EXE_DEVICES_MAX * 16], text[64];
	for (size_t i = 0; i < limits->denied_count; i++) {
		const struct exe_device *d = &limits->denied[i];
		snprintf(text, sizeof text, "%c %u:%u rwm", d->kind, d->major, d->minor);
		int code = exe__cgroup_set(host, EXE_DEVICES, path, "devices.deny", text, err);
		if (code)
			return code;
	}
	exe__cgroup_read(host->mount[EXE_DEVICES], path, "devices.list", list, sizeof list);
	for (size_t i = 0; i < limits->denied_count; i++)
		if (wildcard_allows(list, &limits->denied[i]))
			return mu_fail(err, MU_EIO,
				       "device %u:%u cannot be denied in %s: a parent cgroup allows it by a "
				       "wildcard; list the parent's devices one by one, or set "
				       "ConstrainDevices=no",
				       limits->denied[i].major, limits->denied[i].minor, path);
	return 0;
}

/* Whether FILE of the group PATH says TEXT. */
static bool says(const struct exe_cgroup_host *host, enum exe_controller c, const char *path,
		 const char *file, const char *text)
{
	char now[4096];
	if (!host->mount[c][0] || exe__cgroup_read(host->mount[c], path, file, now, sizeof now) < 0)
		return false;
	now[strcspn(now, "\n")] = 0;
	return strcmp(now, text) == 0;
}

void exe__v1_thin(const struct exe_cgroup_host *host, const char *path, struct exe_cgroup_limits *limits)
{
	char parent[EXE_CGROUP_PATH], text[32];
	parent_of(path, parent);
	snprintf(text, sizeof text, "%u", limits->pids_max);
	if (limits->pids_max && says(host, EXE_PIDS, parent, "pids.max", text))
		limits->pids_max = 0;
	if (limits->cpus && says(host, EXE_CPUSET, parent, "cpuset.cpus", limits->cpus))
		limits->cpus = NULL;
}

int exe__v1_limit(const struct exe_cgroup_host *host, const char *path,
		  const struct exe_cgroup_limits *limits, struct mu_err *err)
{
	char text[32];
	int code = 0;
	if (limits->memory_bytes)
		code = limit_memory(host, path, limits, err);
	if (code == 0 && limits->cpus)
		code = exe__cgroup_set(host, EXE_CPUSET, path, "cpuset.cpus", limits->cpus, err);
	if (code == 0 && limits->mems)
		code = exe__cgroup_set(host, EXE_CPUSET, path, "cpuset.mems", limits->mems, err);
	if (code == 0 && limits->pids_max) {
		snprintf(text, sizeof text, "%u", limits->pids_max);
		code = exe__cgroup_set(host, EXE_PIDS, path, "pids.max", text, err);
	}
	if (code == 0 && limits->denied_count)
		code = deny_devices(host, path, limits, err);
	for (uint32_t minor = 0; code == 0 && minor < limits->channels.count; minor++) { /* v1 has no ranges. */
		snprintf(text, sizeof text, "c %u:%u rwm", limits->channels.major, minor);
		if (minor != limits->channels.own)
			code = exe__cgroup_set(host, EXE_DEVICES, path, "devices.deny", text, err);
	}
	return code;
}

int exe__v1_freeze(const struct exe_cgroup_host *host, const char *path, bool frozen)
{
	const char *mount = host->mount[EXE_FREEZER];
	char state[64];
	int code = exe__cgroup_write(mount, path, "freezer.state", frozen ? "FROZEN" : "THAWED");
	/* A process in an uninterruptible wait freezes late; the caller comes round again. */
	for (int i = 0; frozen && code == 0 && i < FREEZE_POLLS; i++) {
		if (exe__cgroup_read(mount, path, "freezer.state", state, sizeof state) < 0 ||
		    strncmp(state, "FROZEN", 6) == 0)
			break;
		struct timespec pause = {0, FREEZE_PAUSE_NSEC};
		nanosleep(&pause, NULL);
	}
	return code;
}

void exe__v1_usage(const struct exe_cgroup_host *host, const char *path, bool brief,
		   struct exe_cgroup_usage *ret)
{
	const char *cpu = host->mount[EXE_CPUACCT], *memory = host->mount[EXE_MEMORY];
	ret->total_usec = exe__cgroup_number(cpu, path, "cpuacct.usage", NULL) / 1000;
	if (brief)
		return;
	ret->user_usec = exe__cgroup_number(cpu, path, "cpuacct.usage_user", NULL) / 1000;
	ret->sys_usec = exe__cgroup_number(cpu, path, "cpuacct.usage_sys", NULL) / 1000;
	ret->memory_peak_bytes = exe__cgroup_number(memory, path, "memory.max_usage_in_bytes", NULL);
	ret->memory_now_bytes = exe__cgroup_number(memory, path, "memory.usage_in_bytes", NULL);
}

bool exe__v1_renew(const struct exe_cgroup_host *host, const char *path, uint64_t max_bytes,
		   uint32_t *ret_oom_kills)
{
	const char *cpu = host->mount[EXE_CPUACCT], *memory = host->mount[EXE_MEMORY];
	if (exe__cgroup_number(memory, path, "memory.usage_in_bytes", NULL) > max_bytes ||
	    (cpu[0] && exe__cgroup_write(cpu, path, "cpuacct.usage", "0")))
		return false;
	*ret_oom_kills = (uint32_t)exe__cgroup_number(memory, path, "memory.oom_control", "oom_kill");
	return true;
}
