/* exec/cgroup/cgroup.c: what both kinds of control groups share: paths, entering, walking, killing, removing. */
#include "exec/cgroup/cgroup.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <linux/sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/vfs.h>
#include <time.h>
#include <unistd.h>

#include "exec/cgroup/cgroup_base.h"
#include "exec/cgroup/marked.h"

enum { WALK_DEPTH = 6, FREEZE_POLLS = 50, PROCS_CHUNK = 4096 };

/* ---- small files ---- */

/* ---- probing ---- */

static void probe_v1_mount(struct exe_cgroup_host *host, const char *mount, const char *options)
{
	for (int c = 0; c < EXE_CONTROLLERS; c++) {
		const char *word = exe__controller_word(c);
		size_t len = strlen(word);
		for (const char *at = strstr(options, word); at; at = strstr(at + 1, word))
			if ((at == options || at[-1] == ',') && (at[len] == 0 || at[len] == ',') &&
			    !host->mount[c][0])
				snprintf(host->mount[c], EXE_CGROUP_MOUNT, "%s", mount);
	}
}

static int probe_v1(struct exe_cgroup_host *ret, struct mu_err *err)
{
	FILE *f = fopen("/proc/self/mounts", "re");
	if (!f)
		return mu_fail(err, MU_ENOENT, "/proc/self/mounts: %s", strerror(errno));
	char line[1024], mount[512], type[64], options[512];
	ret->kind = EXE_CGROUP_V1;
	while (fgets(line, sizeof line, f))
		if (sscanf(line, "%*s %511s %63s %511s", mount, type, options) == 3 &&
		    strcmp(type, "cgroup") == 0 && strlen(mount) < EXE_CGROUP_MOUNT)
			probe_v1_mount(ret, mount, options);
	fclose(f);
	if (!ret->mount[EXE_FREEZER][0])
		return mu_fail(err, MU_ENOENT,
			       "cgroups are not available: mount cgroup2 at /sys/fs/cgroup, or the cgroup v1 "
			       "freezer controller");
	return 0;
}

int exe_cgroup_probe_v2(const char *mount, struct exe_cgroup_host *ret, struct mu_err *err)
{
	struct statfs fs;
	if (statfs(mount, &fs) || fs.f_type != CGROUP2_SUPER_MAGIC)
		return mu_fail(err, MU_ENOENT, "%s is not a cgroup2 hierarchy", mount);
	if (strlen(mount) >= EXE_CGROUP_MOUNT)
		return mu_fail(err, MU_ELIMIT, "mount point %s is too long", mount);
	memset(ret, 0, sizeof *ret);
	ret->kind = EXE_CGROUP_V2;
	char have[512];
	exe__cgroup_read(mount, ".", "cgroup.controllers", have, sizeof have);
	for (int c = 0; c < EXE_CONTROLLERS; c++)
		if (c == EXE_DEVICES || c == EXE_FREEZER || c == EXE_CPUACCT ||
		    strstr(have, exe__controller_word(c)))
			snprintf(ret->mount[c], EXE_CGROUP_MOUNT, "%s", mount);
	return 0;
}

int exe_cgroup_probe(struct exe_cgroup_host *ret, struct mu_err *err)
{
	memset(ret, 0, sizeof *ret);
	if (exe_cgroup_probe_v2("/sys/fs/cgroup", ret, NULL) == 0)
		return 0;
	return probe_v1(ret, err);
}

int exe_cgroup_probe_for(const char *path, struct exe_cgroup_host *ret, struct mu_err *err)
{
	if (!exe_group_is_marked(path))
		return exe_cgroup_probe(ret, err);
	*ret = (struct exe_cgroup_host){.kind = EXE_CGROUP_NONE};
	return 0;
}

int exe_cgroup_check_writable(const struct exe_cgroup_host *host, struct mu_err *err)
{
	static const enum exe_controller always_used[] = {EXE_FREEZER, EXE_MEMORY, EXE_CPUACCT};
	for (size_t i = 0; i < sizeof always_used / sizeof *always_used; i++) {
		const char *mount = host->mount[always_used[i]];
		if (mount[0] && access(mount, W_OK))
			return mu_fail(err, MU_EIO, "%s: %s", mount, strerror(errno));
	}
	return 0;
}

/* ---- making ---- */

static int make_v2(const struct exe_cgroup_host *host, const char *path, struct mu_err *err)
{
	char part[EXE_CGROUP_PATH], parent[EXE_CGROUP_PATH] = ".";
	for (const char *end = path; end;) {
		end = strchr(end, '/');
		size_t len = end ? (size_t)(end - path) : strlen(path);
		memcpy(part, path, len);
		part[len] = 0;
		int code = exe__v2_level(host, parent, part, err);
		if (code)
			return code;
		memcpy(parent, part, len + 1);
		end = end ? end + 1 : NULL;
	}
	return 0;
}

int exe_cgroup_make(const struct exe_cgroup_host *host, const char *path,
		    const struct exe_cgroup_limits *limits, struct mu_err *err)
{
	bool v1 = host->kind == EXE_CGROUP_V1;
	struct exe_cgroup_limits own = *limits;
	if (strlen(path) >= EXE_CGROUP_PATH)
		return mu_fail(err, MU_ELIMIT, "cgroup path %s is longer than %d bytes", path,
			       EXE_CGROUP_PATH);
	if (exe_group_is_marked(path))
		return 0;
	if (v1 && own.sparse)
		exe__v1_thin(host, path, &own);
	int code = v1 ? exe__v1_make(host, path, &own, err) : make_v2(host, path, err);
	if (code)
		return code;
	return v1 ? exe__v1_limit(host, path, &own, err) : exe__v2_limit(host, path, limits, err);
}

int exe_cgroup_add_cpus(const struct exe_cgroup_host *host, const char *path, const char *cpus,
			struct mu_err *err)
{
	char now[4096], both[2 * sizeof now];
	if (exe_group_is_marked(path))
		return 0;
	int code = exe__cgroup_read(host->mount[EXE_CPUSET], path, "cpuset.cpus", now, sizeof now);
	now[strcspn(now, "\n")] = 0;
	if (code == 0 && now[0]) { /* v2: an empty list is no limit */
		snprintf(both, sizeof both, "%s,%s", now, cpus);
		code = exe__cgroup_write(host->mount[EXE_CPUSET], path, "cpuset.cpus", both);
	}
	return code ? mu_fail(err, MU_EIO, "cannot add CPUs %s to cgroup %s: %s", cpus, path, strerror(-code))
		    : 0;
}

/* ---- entering ---- */

static bool only_limits(int c)
{
	return c == EXE_PIDS || c == EXE_CPUSET || c == EXE_DEVICES;
}

int exe_cgroup_open(const struct exe_cgroup_host *host, const char *path, struct exe_cgroup_door *ret,
		    struct mu_err *err)
{
	struct exe_cgroup_name name;
	char parent[EXE_CGROUP_PATH];
	const char *slash = strrchr(path, '/');
	if (slash)
		snprintf(parent, sizeof parent, "%.*s", (int)(slash - path), path);
	ret->kind = host->kind;
	for (int c = 0; c < EXE_CONTROLLERS; c++)
		ret->fd[c] = -1;
	if (exe_group_is_marked(path)) {
		ret->kind = EXE_CGROUP_NONE;
		ret->mark = exe__mark_of(path);
		int error = exe__marked_own(ret->mark);
		return error ? mu_fail(err, MU_EIO, "without cgroups, RLIMIT_LOCKS must be unlimited for slurmd: %s",
				       strerror(error))
			     : 0;
	}
	for (int c = 0; c < EXE_CONTROLLERS; c++) {
		bool v2 = host->kind == EXE_CGROUP_V2;
		if (v2 ? c > 0 : !host->mount[c][0])
			continue;
		if (v2)
			exe_cgroup_name(host->mount[EXE_FREEZER], path, NULL, &name);
		else
			exe_cgroup_name(host->mount[c], path, "tasks", &name);
		ret->fd[c] = openat(name.dir, name.relative, v2 ? O_RDONLY | O_DIRECTORY | O_CLOEXEC : O_WRONLY | O_CLOEXEC);
		if (ret->fd[c] < 0 && errno == ENOENT && !v2 && only_limits(c) && slash) {
			exe_cgroup_name(host->mount[c], parent, "tasks", &name);
			ret->fd[c] = openat(name.dir, name.relative, O_WRONLY | O_CLOEXEC);
		}
		if (ret->fd[c] < 0 && c == EXE_PIDS && errno == ENOENT)
			continue; /* made only where it limits */
		if (ret->fd[c] < 0) {
			int saved = errno;
			exe_cgroup_close(ret);
			return mu_fail(err, MU_EIO, "%s: %s", name.full, strerror(saved));
		}
	}
	return 0;
}

void exe_cgroup_close(struct exe_cgroup_door *door)
{
	for (int c = 0; c < EXE_CONTROLLERS; c++) {
		if (door->fd[c] >= 0)
			close(door->fd[c]);
		door->fd[c] = -1;
	}
}

/* For kernels before 5.7, and for container runtimes, whose seccomp filters deny clone3. */
static pid_t fork_and_join(int cgroup_dir, int *ret_errno)
{
	pid_t pid = fork();
	if (pid)
		return pid;
	int fd = openat(cgroup_dir, "cgroup.procs", O_WRONLY | O_CLOEXEC);
	if (fd < 0 || write(fd, "0", 1) < 0)
		*ret_errno = errno;
	if (fd >= 0)
		close(fd);
	return 0;
}

pid_t exe_cgroup_fork(const struct exe_cgroup_door *door, int *ret_errno)
{
	*ret_errno = 0;
	if (door->kind == EXE_CGROUP_V2) {
		struct clone_args a = {.flags = CLONE_INTO_CGROUP,
				       .exit_signal = SIGCHLD,
				       .cgroup = (uint64_t)(unsigned)door->fd[0]};
		pid_t child = (pid_t)syscall(SYS_clone3, &a, sizeof a);
		bool unsupported = child < 0 && (errno == ENOSYS || errno == E2BIG || errno == EINVAL || errno == EPERM);
		return unsupported ? fork_and_join(door->fd[0], ret_errno) : child;
	}
	pid_t pid = fork();
	if (pid)
		return pid;
	if (door->kind == EXE_CGROUP_NONE)
		*ret_errno = exe__marked_enter(door->mark);
	/* It has one thread, so its `tasks` entry is the whole of it; `cgroup.procs` would stop every fork of
	 * the host for some ten milliseconds. */
	for (int c = 0; c < EXE_CONTROLLERS; c++)
		if (door->fd[c] >= 0 && write(door->fd[c], "0", 1) < 0) {
			*ret_errno = errno;
			break;
		}
	return 0;
}

pid_t exe_cgroup_libc_fork(const struct exe_cgroup_door *door, int *ret_errno)
{
	*ret_errno = 0;
	return door->kind == EXE_CGROUP_V2 ? fork_and_join(door->fd[0], ret_errno) : exe_cgroup_fork(door, ret_errno);
}

/* ---- walking ---- */

static unsigned visit_procs(const char *mount, const char *path, exe_cgroup_visit visit, void *arg)
{
	struct exe_cgroup_name name;
	exe_cgroup_name(mount, path, "cgroup.procs", &name);
	int fd = openat(name.dir, name.relative, O_RDONLY | O_CLOEXEC);
	unsigned count = 0;
	if (fd < 0)
		return 0;
	FILE *f = fdopen(fd, "r");
	if (!f)
		abort();
	for (int pid; fscanf(f, "%d", &pid) == 1;) {
		if (pid <= 0)
			continue; /* of another pid namespace */
		count++;
		if (visit)
			visit(arg, pid);
	}
	fclose(f);
	return count;
}

/* Calls ENTER for every directory below MOUNT/PATH, deepest first, PATH itself last. */
typedef void (*dir_visit)(void *arg, const char *mount, const char *path);
static void walk(const char *mount, const char *path, int depth, dir_visit enter, void *arg)
{
	struct exe_cgroup_name name;
	struct stat st;
	exe_cgroup_name(mount, path, NULL, &name);
	if (fstatat(name.dir, name.relative, &st, 0))
		return;
	if (st.st_nlink == 2) { /* Each child adds a link. */
		enter(arg, mount, path);
		return;
	}
	DIR *d = opendir(name.full);
	if (!d)
		return;
	for (struct dirent *e; depth < WALK_DEPTH && (e = readdir(d));) {
		char below[EXE_CGROUP_FILE];
		if (e->d_type != DT_DIR || e->d_name[0] == '.')
			continue;
		if ((size_t)snprintf(below, sizeof below, "%s/%s", path, e->d_name) < EXE_CGROUP_PATH)
			walk(mount, below, depth + 1, enter, arg);
	}
	closedir(d);
	enter(arg, mount, path);
}

struct each {
	exe_cgroup_visit visit;
	void *arg;
	unsigned count;
};
static void each_dir(void *arg, const char *mount, const char *path)
{
	struct each *e = arg;
	e->count += visit_procs(mount, path, e->visit, e->arg);
}

unsigned exe_cgroup_each(const struct exe_cgroup_host *host, const char *path, exe_cgroup_visit visit,
			 void *arg)
{
	struct each e = {visit, arg, 0};
	if (exe_group_is_marked(path))
		return exe__marked_each(path, visit, arg);
	walk(host->mount[EXE_FREEZER], path, 0, each_dir, &e);
	return e.count;
}

static void send_signal(void *arg, pid_t pid)
{
	kill(pid, *(int *)arg);
}

unsigned exe_cgroup_signal(const struct exe_cgroup_host *host, const char *path, int signal_number)
{
	return exe_cgroup_each(host, path, send_signal, &signal_number);
}

void exe_cgroup_children(const struct exe_cgroup_host *host, const char *path, exe_cgroup_child child,
			 void *arg)
{
	char name[EXE_CGROUP_FILE];
	if (exe_group_is_marked(path))
		return;
	for (int c = 0; c < EXE_CONTROLLERS; c++) {
		if (!host->mount[c][0] || (host->kind == EXE_CGROUP_V2 && c != EXE_FREEZER))
			continue;
		snprintf(name, sizeof name, "%s/%s", host->mount[c], path);
		DIR *d = opendir(name);
		for (struct dirent *e; d && (e = readdir(d));) {
			bool seen = e->d_type != DT_DIR || e->d_name[0] == '.';
			for (int b = 0; b < c && !seen && host->kind == EXE_CGROUP_V1; b++) {
				char other[EXE_CGROUP_FILE + 256];
				snprintf(other, sizeof other, "%s/%s/%s", host->mount[b], path, e->d_name);
				seen = host->mount[b][0] && access(other, F_OK) == 0;
			}
			if (!seen)
				child(arg, e->d_name);
		}
		if (d)
			closedir(d);
	}
}

/* ---- freezing and killing ---- */

static void sleep_usec(unsigned usec)
{
	struct timespec t = {usec / 1000000, (long)(usec % 1000000) * 1000};
	nanosleep(&t, NULL);
}

int exe_cgroup_freeze(const struct exe_cgroup_host *host, const char *path, bool frozen, struct mu_err *err)
{
	if (exe_group_is_marked(path)) {
		exe__marked_freeze(path, frozen);
		return 0;
	}
	int code = host->kind == EXE_CGROUP_V1 ? exe__v1_freeze(host, path, frozen)
					       : exe__v2_freeze(host, path, frozen);
	if (code < 0 && code != -ENOENT)
		return mu_fail(err, MU_EIO, "cannot %s cgroup %s: %s", frozen ? "freeze" : "thaw", path,
			       strerror(-code));
	return 0;
}

unsigned exe_cgroup_kill_once(const struct exe_cgroup_host *host, const char *path)
{
	if (exe_group_is_marked(path))
		return exe__marked_kill_once(path);
	if (exe_cgroup_each(host, path, NULL, NULL) == 0)
		return 0;
	if (host->kind == EXE_CGROUP_V2 &&
	    exe__cgroup_write(host->mount[EXE_FREEZER], path, "cgroup.kill", "1") == 0)
		return exe_cgroup_each(host, path, NULL, NULL) + 1;
	/* Frozen processes cannot fork away from the list that is being worked through. */
	exe_cgroup_freeze(host, path, true, NULL);
	unsigned seen = exe_cgroup_signal(host, path, SIGKILL);
	exe_cgroup_freeze(host, path, false, NULL);
	return seen + 1;
}

int exe_cgroup_kill(const struct exe_cgroup_host *host, const char *path, unsigned timeout_msec,
		    struct mu_err *err)
{
	struct timespec begin, now;
	clock_gettime(CLOCK_MONOTONIC, &begin);
	for (unsigned pause_usec = 500;;) {
		unsigned left = exe_cgroup_kill_once(host, path);
		if (left == 0)
			return 0;
		clock_gettime(CLOCK_MONOTONIC, &now);
		int64_t msec = (now.tv_sec - begin.tv_sec) * 1000 + (now.tv_nsec - begin.tv_nsec) / 1000000;
		if (msec >= (int64_t)timeout_msec)
			return mu_fail(err, MU_EBUSY,
				       "%u processes in cgroup %s are still running after SIGKILL", left,
				       path);
		sleep_usec(pause_usec);
		pause_usec = pause_usec < 20000 ? pause_usec * 2 : pause_usec;
	}
}

/* ---- removing ---- */

struct removing {
	int code;
	char path[EXE_CGROUP_FILE];
};
static void remove_dir(void *arg, const char *mount, const char *path)
{
	struct removing *r = arg;
	char name[EXE_CGROUP_FILE];
	snprintf(name, sizeof name, "%s/%s", mount, path);
	/* A directory stays busy for a moment after its last process was reaped. */
	for (int tries = 0; rmdir(name) && errno != ENOENT; tries++) {
		if (errno != EBUSY || tries == FREEZE_POLLS) {
			r->code = -errno;
			snprintf(r->path, sizeof r->path, "%s", name);
			return;
		}
		sleep_usec(2000);
	}
}

bool exe_cgroup_vanish(const struct exe_cgroup_host *host, const char *path)
{
	struct exe_cgroup_name name;
	/* The freezer's goes last: while a process is left, it is what ends it. */
	static const enum exe_controller order[] = {EXE_CPUSET, EXE_MEMORY,  EXE_DEVICES,
						    EXE_PIDS,	EXE_CPUACCT, EXE_FREEZER};
	if (exe_group_is_marked(path))
		return exe__marked_each(path, NULL, NULL) == 0;
	for (size_t i = 0; i < sizeof order / sizeof *order; i++) {
		if (!host->mount[order[i]][0] || (host->kind == EXE_CGROUP_V2 && order[i] != EXE_FREEZER))
			continue;
		exe_cgroup_name(host->mount[order[i]], path, NULL, &name);
		if (unlinkat(name.dir, name.relative, AT_REMOVEDIR) && errno != ENOENT)
			return false;
	}
	return true;
}

int exe_cgroup_remove(const struct exe_cgroup_host *host, const char *path, struct mu_err *err)
{
	struct removing r = {0};
	if (exe_group_is_marked(path) || exe_cgroup_vanish(host, path))
		return 0;
	for (int c = 0; c < EXE_CONTROLLERS; c++)
		if (host->mount[c][0] && (host->kind == EXE_CGROUP_V1 || c == EXE_FREEZER))
			walk(host->mount[c], path, 0, remove_dir, &r);
	if (r.code)
		return mu_fail(err, MU_EBUSY, "cannot remove cgroup %s: %s", r.path, strerror(-r.code));
	return 0;
}

void exe_cgroup_narrow(const struct exe_cgroup_host *host, const char *path, struct exe_cgroup_host *ret)
{
	char name[EXE_CGROUP_FILE];
	*ret = *host;
	for (int c = 0; c < EXE_CONTROLLERS; c++) {
		snprintf(name, sizeof name, "%s/%s", host->mount[c], path);
		if (host->mount[c][0] && access(name, F_OK))
			ret->mount[c][0] = 0;
	}
}

bool exe_cgroup_renew(const struct exe_cgroup_host *host, const char *path, uint64_t max_bytes,
		      uint32_t *ret_oom_kills)
{
	return host->kind == EXE_CGROUP_V1 && !exe_group_is_marked(path) &&
	       exe__v1_renew(host, path, max_bytes, ret_oom_kills);
}

/* Controllers may share a mount. */
static bool is_shared(const struct exe_cgroup_host *host, int c)
{
	for (int b = 0; b < c; b++)
		if (strcmp(host->mount[b], host->mount[c]) == 0)
			return true;
	return false;
}

int exe_cgroup_rename(const struct exe_cgroup_host *host, const char *from, const char *to,
		      struct mu_err *err)
{
	struct exe_cgroup_name old, new;
	for (int c = 0; c < EXE_CONTROLLERS; c++) {
		if (!host->mount[c][0] || is_shared(host, c))
			continue;
		exe_cgroup_name(host->mount[c], from, NULL, &old);
		exe_cgroup_name(host->mount[c], to, NULL, &new);
		if (renameat(old.dir, old.relative, new.dir, new.relative))
			return mu_fail(err, MU_EIO, "cannot rename cgroup %s: %s", old.full, strerror(errno));
	}
	return 0;
}

/* Whether the group allows every device that was not denied by name. devices.list does not show those. */
static bool allows_by_default(const char *mount, const char *path)
{
	char list[8];
	return exe__cgroup_read(mount, path, "devices.list", list, sizeof list) == 0 && list[0] == 'a';
}

int exe_cgroup_clear_allow_list(const struct exe_cgroup_host *host, const char *path, struct mu_err *err)
{
	const char *mount = host->mount[EXE_DEVICES];
	char parent[EXE_CGROUP_PATH], aside[EXE_CGROUP_PATH], list[8];
	struct exe_cgroup_host devices = {.kind = EXE_CGROUP_V1};
	if (host->kind != EXE_CGROUP_V1 || !mount[0])
		return 0;
	memcpy(devices.mount[EXE_DEVICES], mount, EXE_CGROUP_MOUNT);
	snprintf(parent, sizeof parent, "%s/..", path);
	snprintf(aside, sizeof aside, "%s,old", path); /* no node has a comma in its name */
	if (exe__cgroup_read(mount, aside, "devices.list", list, sizeof list) == 0)
		exe_cgroup_remove(&devices, aside, NULL);
	if (exe__cgroup_read(mount, path, "devices.list", list, sizeof list) < 0 || list[0] == 'a' ||
	    !allows_by_default(mount, parent) || exe__cgroup_write(mount, path, "devices.allow", "a") == 0)
		return 0;
	for (int c = 0; c < EXE_CONTROLLERS; c++)
		if (c != EXE_DEVICES && strcmp(host->mount[c], mount) == 0)
			return mu_fail(err, MU_EIO,
				       "cgroup %s keeps its device allow list while jobs run; restart "
				       "muster-agent when the node is idle",
				       path);
	return exe_cgroup_rename(&devices, path, aside, err);
}

void exe_cgroup_prune(const struct exe_cgroup_host *host, const char *path)
{
	char name[EXE_CGROUP_FILE];
	for (int c = 0; c < EXE_CONTROLLERS; c++) {
		snprintf(name, sizeof name, "%s/%s", host->mount[c], path);
		if (host->mount[c][0])
			rmdir(name);
	}
}

/* Cgroup v1 counts a kill only in the victim's own cgroup, which may be a task's. */
static void add_oom_kills(void *arg, const char *mount, const char *path)
{
	*(uint32_t *)arg += (uint32_t)exe__cgroup_number(mount, path, "memory.oom_control", "oom_kill");
}

void exe_cgroup_usage(const struct exe_cgroup_host *host, const char *path, bool brief,
		      struct exe_cgroup_usage *ret)
{
	memset(ret, 0, sizeof *ret);
	if (exe_group_is_marked(path))
		return;
	if (host->kind == EXE_CGROUP_V1)
		exe__v1_usage(host, path, brief, ret);
	else
		exe__v2_usage(host, path, brief, ret);
	if (host->kind == EXE_CGROUP_V1 && host->mount[EXE_MEMORY][0])
		walk(host->mount[EXE_MEMORY], path, 0, add_oom_kills, &ret->oom_kills);
}
