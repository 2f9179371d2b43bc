/* cli/doctor/node_probe.c: see node_probe.h. */
#include "cli/doctor/node_probe.h"

#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "cli/doctor/child.h"
#include "log/os/clock.h"
#include "log/os/files.h"
#include "log/os/nss.h"
#include "log/os/spawn.h"

enum { CPUS_MAX = 8192, DIRECTORY_MSEC = 20000, CLEANUP_TRIES = 50, PAUSE_MSEC = 100, MIB = 1 << 20 };

/* The name tells the process from another that has taken its ID. It ends by itself if nobody kills it. */
static char *const leftover[] = {"muster-doctor-leftover", "300", NULL};

static const char *variable(const char *name)
{
	const char *value = getenv(name);

	return value ? value : "0";
}

/* Without the kernel's topology, every CPU is a core. */
static long count_cores(const cpu_set_t *set, size_t bytes, struct mu_arena *arena)
{
	bool *seen = mu_arena_alloc(arena, CPUS_MAX * sizeof *seen);
	long cores = 0;

	for (size_t cpu = 0; cpu < CPUS_MAX; cpu++) {
		char siblings[64];

		if (!CPU_ISSET_S(cpu, bytes, set))
			continue;
		(void)files_read_start(
		    mu_arena_printf(arena, "/sys/devices/system/cpu/cpu%zu/topology/thread_siblings_list",
				    cpu),
		    siblings, sizeof siblings);
		size_t first = *siblings ? strtoul(siblings, NULL, 10) % CPUS_MAX : cpu;

		cores += !seen[first];
		seen[first] = true;
	}
	return cores;
}

/* A binding alone is no limit, so the task first asks for every CPU. */
static void probe_cpus(struct mu_arena *arena)
{
	cpu_set_t set[CPUS_MAX / CPU_SETSIZE], host[CPUS_MAX / CPU_SETSIZE] = {0};
	long online = sysconf(_SC_NPROCESSORS_ONLN);

	memset(set, 0xff, sizeof set);
	(void)sched_setaffinity(0, sizeof set, set);
	if (sched_getaffinity(0, sizeof set, set))
		return;
	for (long cpu = 0; cpu < online; cpu++)
		CPU_SET_S((size_t)cpu, sizeof host, host);
	printf(NODE_PROBE_WORD " cpus %ld %ld %d %ld %ld %ld\n",
	       strtol(variable("SLURM_JOB_CPUS_PER_NODE"), NULL, 10),
	       strtol(variable("SLURM_CPUS_ON_NODE"), NULL, 10), CPU_COUNT_S(sizeof set, set),
	       count_cores(set, sizeof set, arena), online, count_cores(host, sizeof host, arena));
}

struct creation {
	bool done;
	int error;
};

static void create_file(void *path, size_t index, void *result)
{
	(void)index;
	*(struct creation *)result =
	    (struct creation){true, -files_write(AT_FDCWD, path, O_CREAT | O_EXCL, 0600, "\n", 1)};
}

static void probe_directory(const char *dir, struct mu_arena *arena)
{
	char *path = mu_arena_printf(arena, "%s/%s", dir, variable("SLURMD_NODENAME"));
	const struct creation *c = child_run_tasks(create_file, path, 1, sizeof *c, DIRECTORY_MSEC, arena);

	printf(NODE_PROBE_WORD " directory %d\n", c->done ? c->error : ETIMEDOUT);
}

enum { NAME_BYTES = 256 };

static void look_up_user(void *arena, size_t index, void *result)
{
	const struct passwd *user = nss_user_by_id(getuid(), arena);

	(void)index;
	(void)snprintf(result, NAME_BYTES, "%s", user ? user->pw_name : "");
}

static void look_up_group(void *arena, size_t index, void *result)
{
	const char *name = nss_group_name(getgid(), arena);

	(void)index;
	(void)snprintf(result, NAME_BYTES, "%s", name ? name : "");
}

static void probe_names(struct mu_arena *arena)
{
	const char *user = child_run_tasks(look_up_user, arena, 1, NAME_BYTES, DIRECTORY_MSEC, arena);
	const char *group = child_run_tasks(look_up_group, arena, 1, NAME_BYTES, DIRECTORY_MSEC, arena);

	printf(NODE_PROBE_WORD " user %s\n", *user ? user : "-");
	printf(NODE_PROBE_WORD " group %s\n", *group ? group : "-");
}

struct scratch {
	bool done;
	int error;
	unsigned long long free_mib;
};

static void measure_scratch(void *pattern, size_t index, void *result)
{
	struct scratch *scratch = result;
	struct statvfs fs;
	int fd = mkostemp(pattern, O_CLOEXEC);

	(void)index;
	if (fd < 0 || unlink(pattern) || fstatvfs(fd, &fs))
		scratch->error = errno;
	else if (fs.f_blocks == 0) /* a tmpfs without a limit */
		scratch->free_mib = UINT32_MAX;
	else
		scratch->free_mib = (unsigned long long)fs.f_bavail * fs.f_frsize / MIB;
	if (fd >= 0)
		close(fd);
	scratch->done = true;
}

static void probe_scratch(const char *key, const char *dir, struct mu_arena *arena)
{
	char *pattern = mu_arena_printf(arena, "%s/muster-acceptance.XXXXXX", dir);
	const struct scratch *s =
	    child_run_tasks(measure_scratch, pattern, 1, sizeof *s, DIRECTORY_MSEC, arena);

	printf(NODE_PROBE_WORD " %s %d %llu %s\n", key, s->done ? s->error : ETIMEDOUT, s->free_mib, dir);
}

/* A line of /proc/self/cgroup is ID:CONTROLLERS:PATH. With cgroup v2, CONTROLLERS is empty. */
static const char *find_job_cgroup(struct mu_arena *arena)
{
	char text[4096], *rest = text;

	(void)files_read_start("/proc/self/cgroup", text, sizeof text);
	for (char *line; (line = strsep(&rest, "\n"));) {
		(void)strsep(&line, ":");
		const char *controllers = strsep(&line, ":");
		char *job = line ? strstr(line, "/job_") : NULL;

		if (!job || (*controllers && strcmp(controllers, "freezer") != 0))
			continue;
		*strchrnul(job + 1, '/') = 0;
		const char *path = mu_arena_printf(arena, "/sys/fs/cgroup%s%s%s", *controllers ? "/" : "",
						   controllers, line);

		if (access(path, F_OK) == 0)
			return path;
	}
	return "-";
}

static void probe_first(const char *dir, struct mu_arena *arena)
{
	struct spawn daemon = {.argv = leftover,
			       .program = "sleep",
			       .fd = {SPAWN_NULL, SPAWN_NULL, SPAWN_NULL},
			       .isolation = SPAWN_SESSION};
	const char *tmp = getenv("TMPDIR");
	pid_t pid = 0;

	probe_cpus(arena);
	probe_names(arena);
	probe_scratch("shm", "/dev/shm", arena);
	probe_scratch("tmp", tmp && *tmp ? tmp : "/tmp", arena);
	if (*dir == '/')
		probe_directory(dir, arena);
	printf(NODE_PROBE_WORD " cgroup %s\n", find_job_cgroup(arena));
	printf(NODE_PROBE_WORD " process %d\n", spawn_start(&daemon, &pid) ? 0 : pid);
}

static bool is_leftover(pid_t pid, struct mu_arena *arena)
{
	char name[64];

	(void)files_read_start(mu_arena_printf(arena, "/proc/%d/cmdline", pid), name, sizeof name);
	return pid > 0 && strcmp(name, leftover[0]) == 0;
}

static void probe_leftovers(pid_t pid, const char *cgroup, struct mu_arena *arena)
{
	bool has_process = true, has_cgroup = true;

	for (unsigned i = 0; i < CLEANUP_TRIES && (has_process || has_cgroup); i++) {
		if (i)
			clock_sleep_msec(PAUSE_MSEC);
		has_process = is_leftover(pid, arena);
		has_cgroup = *cgroup == '/' && access(cgroup, F_OK) == 0;
	}
	if (has_process)
		(void)kill(pid, SIGKILL);
	printf(NODE_PROBE_WORD " process %s\n", has_process ? "left" : "gone");
	printf(NODE_PROBE_WORD " cgroup %s\n", has_cgroup ? "left" : "gone");
}

static void probe_memory(unsigned long within_mib, unsigned long beyond_mib)
{
	for (unsigned long filled = 1; filled <= beyond_mib; filled++) {
		if (mmap(NULL, MIB, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_POPULATE, -1,
			 0) == MAP_FAILED)
			return;
		if (filled == within_mib || filled == beyond_mib)
			printf(NODE_PROBE_WORD " %s %lu\n", filled == within_mib ? "within" : "beyond",
			       filled);
	}
}

int node_probe_run(size_t count, char **words)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};

	setlinebuf(stdout); /* The task is meant to be killed. */
	printf(NODE_PROBE_WORD " job %s\n", variable("SLURM_JOB_ID"));
	if (count == 2 && strcmp(words[0], "first") == 0) {
		probe_first(words[1], &arena);
		return 0;
	}
	if (count != 5 || strcmp(words[0], "second") != 0)
		return 1;
	probe_leftovers((pid_t)strtol(words[1], NULL, 10), words[2], &arena);
	probe_memory(strtoul(words[3], NULL, 10), strtoul(words[4], NULL, 10));
	return 0;
}
