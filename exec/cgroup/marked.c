/* exec/cgroup/marked.c: see marked.h. */
#include "exec/cgroup/marked.h"

#include <dirent.h>
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/resource.h>
#include <unistd.h>

#include "log/os/files.h"
#include "proto/base/buf.h"
#include "proto/base/hash.h"
#include "proto/base/map.h"

/* A mark is 0100, 36 bits for the job and 24 for the step. */
enum { KIND_SHIFT = 60, KIND_OF_MARK = 4, STEP_BITS = 24, NAMED_STEP = 1 << (STEP_BITS - 1) };
enum { FREEZE_ROUNDS = 8, STAT_THREADS = 20 };

static const char STEP_PREFIX[] = "/step_";

struct process {
	pid_t pid, parent, group, session;
	bool is_zombie;
	uint64_t soft, hard;
};

/* In the order of their IDs, in which /proc lists them. */
struct process_list {
	struct process *item;
	size_t count;
};

static uint64_t hash_of(const char *text, size_t len)
{
	struct mu_hash hash;

	mu_hash_bytes(text, len, &hash);
	return mu_get_be64(hash.b);
}

uint64_t exe__mark_of(const char *path)
{
	const char *last = strrchr(path, '/');
	bool is_step = strncmp(last, STEP_PREFIX, strlen(STEP_PREFIX)) == 0;
	uint64_t job =
	    hash_of(path, is_step ? (size_t)(last - path) : strlen(path)) >> (64 - KIND_SHIFT + STEP_BITS);
	uint64_t mark = (uint64_t)KIND_OF_MARK << KIND_SHIFT | job << STEP_BITS;

	if (!is_step)
		return mark;
	const char *step = last + strlen(STEP_PREFIX);
	char *end = NULL;
	uint64_t number = strtoull(step, &end, 10);

	if (*end)
		return mark | NAMED_STEP | hash_of(step, strlen(step)) % NAMED_STEP;
	return mark | number % NAMED_STEP;
}

int exe__marked_own(uint64_t mark)
{
	return setrlimit(RLIMIT_LOCKS, &(struct rlimit){mark, RLIM_INFINITY}) ? errno : 0;
}

int exe__marked_enter(uint64_t mark)
{
	return setrlimit(RLIMIT_LOCKS, &(struct rlimit){mark, mark}) ? errno : 0;
}

/* ---- reading /proc ---- */

static const char *read_field(const char *text, uint64_t *ret)
{
	text += strspn(text, " ");
	*ret = *text == 'u' ? RLIM_INFINITY : strtoull(text, NULL, 10); /* "unlimited" */
	return text + strcspn(text, " ");
}

/* prlimit(2) would need CAP_SYS_RESOURCE, which a container lacks. False if the process is gone. */
static bool read_process(pid_t pid, struct process *ret)
{
	static const char LIMIT_NAME[] = "\nMax file locks";
	char path[64], text[2048];
	uint64_t field[STAT_THREADS + 1] = {0};

	(void)snprintf(path, sizeof path, "/proc/%d/stat", pid);
	const char *at = files_read_start(path, text, sizeof text) > 0 ? strrchr(text, ')') : NULL;

	if (!at || strlen(at) < strlen(") S "))
		return false;
	char state = at[2];

	at += strlen(") S");
	for (int i = 4; i <= STAT_THREADS; i++) /* numbered as in proc(5) */
		at = read_field(at, &field[i]);
	/* The main thread may end before the others. */
	*ret = (struct process){.pid = pid,
				.parent = (pid_t)field[4],
				.group = (pid_t)field[5],
				.session = (pid_t)field[6],
				.is_zombie = state == 'Z' && field[STAT_THREADS] <= 1};
	(void)snprintf(path, sizeof path, "/proc/%d/limits", pid);
	at = files_read_start(path, text, sizeof text) > 0 ? strstr(text, LIMIT_NAME) : NULL;
	if (at)
		(void)read_field(read_field(at + strlen(LIMIT_NAME), &ret->soft), &ret->hard);
	return at != NULL;
}

/* The result lies in STORAGE. */
static struct process_list list_processes(struct mu_buf *storage)
{
	DIR *proc = opendir("/proc");
	struct process process;

	for (const struct dirent *entry; proc && (entry = readdir(proc));) {
		pid_t pid = (pid_t)strtol(entry->d_name, NULL, 10);

		if (pid > 0 && read_process(pid, &process))
			mu_buf_add(storage, &process, sizeof process);
	}
	if (proc)
		closedir(proc);
	return (struct process_list){(struct process *)storage->data, storage->len / sizeof process};
}

static int compare_pid(const void *key, const void *item)
{
	return *(const pid_t *)key - ((const struct process *)item)->pid;
}

static bool is_step_daemon(const struct process *p)
{
	return p->hard == RLIM_INFINITY && p->soft >> KIND_SHIFT == KIND_OF_MARK;
}

/* The mark of the group of P, or 0. */
static uint64_t group_of(struct process_list all, const struct process *p)
{
	uint64_t mark = 0;

	/* IDs are reused while the list is read, so it may have a cycle. */
	for (size_t depth = 0; p && depth < all.count; depth++) {
		if (is_step_daemon(p))
			return mark ? p->soft : 0;
		if (p->hard != RLIM_INFINITY)
			mark = MAX(p->hard, 1);
		p = bsearch(&p->parent, all.item, all.count, sizeof *all.item, compare_pid);
	}
	return mark;
}

/* The members of PATH, zombies included. The result lies in STORAGE. */
static struct process_list list_members(const char *path, struct mu_buf *storage)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf all_storage = {0};
	struct process_list all = list_processes(&all_storage);
	bool is_step = strncmp(strrchr(path, '/'), STEP_PREFIX, strlen(STEP_PREFIX)) == 0;
	unsigned ignored_bits = is_step ? 0 : STEP_BITS;
	uint64_t mark = exe__mark_of(path);

	for (size_t i = 0; i < all.count; i++)
		if (group_of(all, &all.item[i]) >> ignored_bits == mark >> ignored_bits)
			mu_buf_add(storage, &all.item[i], sizeof *all.item);
	return (struct process_list){(struct process *)storage->data, storage->len / sizeof *all.item};
}

/* ---- acting on a group ---- */

unsigned exe__marked_each(const char *path, exe_cgroup_visit visit, void *arg)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf storage = {0};
	struct process_list members = list_members(path, &storage);
	unsigned count = 0;

	for (size_t i = 0; i < members.count; i++) {
		if (members.item[i].is_zombie)
			continue;
		count++;
		if (visit)
			visit(arg, members.item[i].pid);
	}
	return count;
}

/* A chain of processes that fork and exit at once can outrun every search. But each link leaves a zombie with the step
 * daemon, and a signal to a process group also reaches a child that is being forked. */
unsigned exe__marked_kill_once(const char *path)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf storage = {0};
	struct process_list members = list_members(path, &storage);
	struct rlimit own = {0};
	bool is_daemon = getrlimit(RLIMIT_LOCKS, &own) == 0 && own.rlim_cur == exe__mark_of(path);
	pid_t self = getpid(), session = getsid(0);
	unsigned count = 0;

	for (size_t i = 0; i < members.count; i++) {
		const struct process *p = &members.item[i];
		bool is_own_child = is_daemon && p->parent == self;

		if (is_own_child && p->session != session && p->group > 1)
			(void)kill(-p->group, SIGKILL);
		if (!p->is_zombie)
			(void)kill(p->pid, SIGKILL);
		if (!p->is_zombie || is_own_child)
			count++;
	}
	return count;
}

static void send_signal(void *arg, pid_t pid)
{
	(void)kill(pid, *(int *)arg);
}

void exe__marked_freeze(const char *path, bool frozen)
{
	int number = frozen ? SIGSTOP : SIGCONT;
	unsigned count = exe__marked_each(path, send_signal, &number), before = 0;

	/* A process may have forked before the signal reached it. */
	for (int round = 0; frozen && count != before && round < FREEZE_ROUNDS; round++) {
		before = count;
		count = exe__marked_each(path, send_signal, &number);
	}
}
