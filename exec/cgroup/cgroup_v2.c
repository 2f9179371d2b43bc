/* exec/cgroup/cgroup_v2.c: limits, freezer and counters of the unified hierarchy, and its device fence in eBPF. */
#include "exec/cgroup/cgroup.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/bpf.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include "exec/cgroup/cgroup_base.h"

enum {
	FREEZE_POLLS = 100,
	FREEZE_PAUSE_NSEC = 200000,
	RULE_INSNS = 5, /* kind, major, minor, verdict, exit */
	PROGRAM_MAX = 8 + RULE_INSNS * (EXE_DEVICES_MAX + 1)
};

/* The cgroup of a slice or scope, which only systemd may create or give controllers to. */
static bool is_systemd_unit(const char *path)
{
	const char *suffix = strrchr(path, '.');
	return suffix && (strcmp(suffix, ".slice") == 0 || strcmp(suffix, ".scope") == 0) &&
	       strncmp(path, "muster_", strlen("muster_")) != 0 && !strstr(path, "/muster_");
}

/* A write takes the lock of all cgroups and waits for those that are being removed, even if it changes nothing. */
static void enable_controllers(const char *mount, const char *path, const char *const *words)
{
	char enabled[256] = " ", text[32];
	exe__cgroup_read(mount, path, "cgroup.subtree_control", enabled + 1, sizeof enabled - 2);
	memcpy(enabled + strcspn(enabled, "\n"), " ", 2);
	for (; *words; words++) {
		snprintf(text, sizeof text, " %s ", *words);
		if (strstr(enabled, text))
			continue;
		snprintf(text, sizeof text, "+%s", *words);
		exe__cgroup_write(mount, path, "cgroup.subtree_control", text);
	}
}

static int make_dir(const char *mount, const char *path, struct mu_err *err)
{
	struct exe_cgroup_name name;
	exe_cgroup_name(mount, path, NULL, &name);
	if (mkdirat(name.dir, name.relative, 0755) && errno != EEXIST)
		return mu_fail(err, MU_EIO, "cannot create cgroup %s: %s", name.full, strerror(errno));
	return 0;
}

int exe_cgroup_make_delegated(const struct exe_cgroup_host *host, const char *path, struct mu_err *err)
{
	/* Muster needs no cpu controller, but exporters read cpu.stat only if cgroup.controllers lists it. */
	static const char *const words[] = {"memory", "cpuset", "pids", "cpu", NULL};
	const char *mount = host->mount[EXE_FREEZER];
	char part[EXE_CGROUP_PATH];
	enable_controllers(mount, ".", words);
	for (const char *end = path; *end;) {
		end = strchrnul(end + 1, '/');
		snprintf(part, sizeof part, "%.*s", (int)(end - path), path);
		if (make_dir(mount, part, err))
			return MU_EIO;
		enable_controllers(mount, part, words);
	}
	return 0;
}

int exe__v2_level(const struct exe_cgroup_host *host, const char *parent, const char *path,
		  struct mu_err *err)
{
	const char *mount = host->mount[EXE_FREEZER];
	if (is_systemd_unit(path))
		return 0;
	/* Children have a controller only when the parent hands it down. What is refused here shows when the
	 * limit is set. */
	static const enum exe_controller handed[] = {EXE_MEMORY, EXE_CPUSET, EXE_PIDS};
	const char *words[sizeof handed / sizeof *handed + 1] = {0};
	for (size_t i = 0, count = 0; i < sizeof handed / sizeof *handed; i++)
		if (host->mount[handed[i]][0])
			words[count++] = exe__controller_word(handed[i]);
	enable_controllers(mount, parent, words);
	return make_dir(mount, path, err);
}

#define INSN(c, d, s, o, i) \
	((struct bpf_insn){.code = (c), .dst_reg = (d), .src_reg = (s), .off = (o), .imm = (i)})

/* R2 kind (1 block, 2 character), R3 major, R4 minor. A rule returns 0 (deny) if all three match; the end of
 * the program returns 1. */
static size_t program_rule(struct bpf_insn *p, const struct exe_device *d, bool other_minors)
{
	size_t n = 0;
	p[n++] = INSN(BPF_JMP | BPF_JNE | BPF_K, 2, 0, 4, d->kind == 'b' ? 1 : 2);
	p[n++] = INSN(BPF_JMP | BPF_JNE | BPF_K, 3, 0, 3, (int32_t)d->major);
	p[n++] = INSN(BPF_JMP | (other_minors ? BPF_JEQ : BPF_JNE) | BPF_K, 4, 0, 2, (int32_t)d->minor);
	p[n++] = INSN(BPF_ALU64 | BPF_MOV | BPF_K, 0, 0, 0, 0);
	p[n++] = INSN(BPF_JMP | BPF_EXIT, 0, 0, 0, 0);
	return n;
}

static size_t program_make(struct bpf_insn *p, const struct exe_cgroup_limits *limits)
{
	size_t n = 0;
	p[n++] = INSN(BPF_LDX | BPF_MEM | BPF_W, 2, 1, 0, 0);
	p[n++] = INSN(BPF_ALU64 | BPF_AND | BPF_K, 2, 0, 0, 0xffff);
	p[n++] = INSN(BPF_LDX | BPF_MEM | BPF_W, 3, 1, 4, 0);
	p[n++] = INSN(BPF_LDX | BPF_MEM | BPF_W, 4, 1, 8, 0);
	for (size_t i = 0; i < limits->denied_count; i++)
		n += program_rule(p + n, &limits->denied[i], false);
	if (limits->channels.major)
		n += program_rule(p + n, &(struct exe_device){'c', limits->channels.major, limits->channels.own}, true);
	p[n++] = INSN(BPF_ALU64 | BPF_MOV | BPF_K, 0, 0, 0, 1);
	p[n++] = INSN(BPF_JMP | BPF_EXIT, 0, 0, 0, 0);
	return n;
}

static int fence_devices(const struct exe_cgroup_host *host, const char *path,
			 const struct exe_cgroup_limits *limits, struct mu_err *err)
{
	static struct bpf_insn program[PROGRAM_MAX];
	union bpf_attr a = {0};
	a.prog_type = BPF_PROG_TYPE_CGROUP_DEVICE;
	a.insns = (uint64_t)(uintptr_t)program;
	a.insn_cnt = (uint32_t)program_make(program, limits);
	a.license = (uint64_t)(uintptr_t) "Apache-2.0";
	int fd = (int)syscall(SYS_bpf, BPF_PROG_LOAD, &a, sizeof a);
	if (fd < 0)
		return mu_fail(err, MU_EIO, "cannot load the eBPF device filter for %s: %s", path,
			       strerror(errno));
	char name[EXE_CGROUP_FILE];
	snprintf(name, sizeof name, "%s/%s", host->mount[EXE_DEVICES], path);
	int dir = open(name, O_RDONLY | O_DIRECTORY | O_CLOEXEC), code = 0;
	memset(&a, 0, sizeof a);
	a.target_fd = (uint32_t)dir;
	a.attach_bpf_fd = (uint32_t)fd;
	a.attach_type = BPF_CGROUP_DEVICE;
	a.attach_flags = BPF_F_ALLOW_MULTI;
	if (dir < 0 || syscall(SYS_bpf, BPF_PROG_ATTACH, &a, sizeof a))
		code = mu_fail(err, MU_EIO, "cannot attach the eBPF device filter to %s: %s", name,
			       strerror(errno));
	if (dir >= 0)
		close(dir);
	close(fd);
	return code;
}

static int limit_memory(const struct exe_cgroup_host *host, const char *path,
			const struct exe_cgroup_limits *limits, struct mu_err *err)
{
	char text[32], name[EXE_CGROUP_FILE];
	snprintf(text, sizeof text, "%llu", (unsigned long long)limits->memory_bytes);
	int code = exe__cgroup_set(host, EXE_MEMORY, path, "memory.max", text, err);
	snprintf(name, sizeof name, "%s/%s/memory.swap.max", host->mount[EXE_MEMORY], path);
	snprintf(text, sizeof text, "%llu", (unsigned long long)limits->swap_bytes);
	if (code == 0 && !limits->swap_unlimited && access(name, F_OK) == 0)
		code = exe__cgroup_set(host, EXE_MEMORY, path, "memory.swap.max", text, err);
	if (code == 0 && limits->memory_group)
		code = exe__cgroup_set(host, EXE_MEMORY, path, "memory.oom.group", "1", err);
	return code;
}

int exe__v2_limit(const struct exe_cgroup_host *host, const char *path,
		  const struct exe_cgroup_limits *limits, struct mu_err *err)
{
	char text[32];
	int code = 0;
	if (limits->denied_count > EXE_DEVICES_MAX)
		return mu_fail(err, MU_ELIMIT, "%zu devices exceed the limit of %d per cgroup",
			       limits->denied_count, EXE_DEVICES_MAX);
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
	if (code == 0 && (limits->denied_count || limits->channels.major))
		code = fence_devices(host, path, limits, err);
	return code;
}

int exe__v2_freeze(const struct exe_cgroup_host *host, const char *path, bool frozen)
{
	const char *mount = host->mount[EXE_FREEZER];
	int code = exe__cgroup_write(mount, path, "cgroup.freeze", frozen ? "1" : "0");
	for (int i = 0; frozen && code == 0 && i < FREEZE_POLLS; i++) {
		if (exe__cgroup_number(mount, path, "cgroup.events", "frozen") == 1)
			break;
		struct timespec pause = {0, FREEZE_PAUSE_NSEC};
		nanosleep(&pause, NULL);
	}
	return code;
}

/* With memory.oom.group the kernel kills its victim and then the whole group, and so counts the victim twice.
 */
static uint32_t oom_kills(const char *memory, const char *path, const char *file)
{
	uint32_t kills = (uint32_t)exe__cgroup_number(memory, path, file, "oom_kill");
	uint32_t groups = kills ? (uint32_t)exe__cgroup_number(memory, path, file, "oom_group_kill") : 0;
	return kills > groups ? kills - groups : kills;
}

void exe__v2_usage(const struct exe_cgroup_host *host, const char *path, bool brief,
		   struct exe_cgroup_usage *ret)
{
	const char *cpu = host->mount[EXE_CPUACCT], *memory = host->mount[EXE_MEMORY];
	ret->total_usec = exe__cgroup_number(cpu, path, "cpu.stat", "usage_usec");
	if (!brief) {
		ret->user_usec = exe__cgroup_number(cpu, path, "cpu.stat", "user_usec");
		ret->sys_usec = exe__cgroup_number(cpu, path, "cpu.stat", "system_usec");
		ret->memory_peak_bytes = exe__cgroup_number(memory, path, "memory.peak", NULL);
		ret->memory_now_bytes = exe__cgroup_number(memory, path, "memory.current", NULL);
	}
	ret->oom_kills = oom_kills(memory, path, "memory.events");
}
