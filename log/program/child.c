/* log/program/child.c: see child.h. */
#include "log/program/child.h"

#include <glob.h>
#include <grp.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <unistd.h>

#include "log/os/fds.h"
#include "log/os/files.h"
#include "log/os/nss.h"
#include "log/os/spawn.h"
#include "proto/base/text_file.h"

enum { EXIT_NOT_PREPARED = 126, EXIT_NOT_EXECUTED = 127 };

static struct mu_arena arena;

static _Noreturn void fail(struct program_status *status, enum program_fault fault, const char *text)
{
	static const int exit_code[] = {[PROGRAM_FAULT_MISSING] = 1,
					[PROGRAM_FAULT_USER] = EXIT_NOT_PREPARED,
					[PROGRAM_FAULT_SYSTEM] = EXIT_NOT_PREPARED,
					[PROGRAM_FAULT_EXEC] = EXIT_NOT_EXECUTED};

	status->fault = fault;
	(void)snprintf(status->fault_text, sizeof status->fault_text, "%s", text);
	_exit(exit_code[fault]);
}

static void set_file(struct program_status *status, const char *path)
{
	(void)snprintf(status->file, sizeof status->file, "%.*s", (int)sizeof status->file - 1, path);
}

/* A list for execve, whose first SKIPPED entries are left to the caller. */
static char **make_list(size_t skipped, char *const *words, size_t count)
{
	char **list = (char **)mu_arena_alloc(&arena, (skipped + count + 1) * sizeof *list);

	for (size_t i = 0; i < count; i++)
		list[skipped + i] = words[i];
	return list;
}

static int open_input(ProtobufCBinaryData bytes, struct program_status *status)
{
	int fd = memfd_create("input", MFD_CLOEXEC);

	if (fd < 0 || files_write_fd(fd, bytes.data, bytes.len) || lseek(fd, 0, SEEK_SET))
		fail(status, PROGRAM_FAULT_SYSTEM, strerror(errno));
	return fd;
}

static void run_hook(const Mu__ProgramHook *hook, char *const *env, struct program_status *status)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf report = {0};

	if (hook->only_if_exists && access(hook->only_if_exists, F_OK) && errno == ENOENT)
		return;
	struct spawn helper = {.argv = (char *[]){hook->path, hook->argument, NULL},
			       .env = env,
			       .fd = {SPAWN_FD(open_input(hook->input, status)), SPAWN_INHERIT, SPAWN_INHERIT,
				      SPAWN_OUTPUT, SPAWN_FD(PROGRAM_FD_HOOK)}};

	(void)fcntl(PROGRAM_FD_HOOK, F_SETFD, FD_CLOEXEC);
	status->hook_error = -spawn_run(&helper, &report, NULL);
	status->hook_ran = true;
	status->output_bytes = (uint32_t)MIN(report.len, sizeof status->output - 1);
	memcpy(status->output, report.data, status->output_bytes);
	(void)wait(NULL); /* The site's script, which this process becomes, must not find a child. */
}

static void add_file(struct child_shared *shared, const char *path)
{
	if (shared->count < PROGRAM_FILES_MAX)
		(void)snprintf(shared->path[shared->count++], PATH_MAX, "%s", path);
}

/* slurm.conf(5): the files that a pattern matches run in reverse order of their names. */
static void add_matches(struct child_shared *shared, const char *pattern, bool needs_match)
{
	glob_t found = {0};

	set_file(&shared->status, pattern);
	int code = glob(pattern, 0, NULL, &found);

	if (code && code != GLOB_NOMATCH)
		fail(&shared->status, PROGRAM_FAULT_MISSING, "cannot expand the path");
	if (code && (needs_match || !strpbrk(pattern, "*?[")))
		fail(&shared->status, PROGRAM_FAULT_MISSING, "no such file");
	for (size_t i = found.gl_pathc; i > 0; i--)
		add_file(shared, found.gl_pathv[i - 1]);
	globfree(&found);
}

static void list_files(const Mu__ProgramOrder *order, struct child_shared *shared)
{
	for (size_t i = 0; i < order->n_path; i++) {
		if (order->expand)
			add_matches(shared, order->path[i], order->needs_match);
		else
			add_file(shared, order->path[i]);
	}
}

static void become_user(const Mu__ProgramOrder *order, struct program_status *status)
{
	const char *name = order->user;
	const struct passwd *user = nss_user(name, &arena);

	if (order->avoids_root && (!user || user->pw_uid == 0)) {
		name = "nobody";
		user = nss_user(name, &arena);
	}
	if (!user)
		fail(status, PROGRAM_FAULT_USER, mu_arena_printf(&arena, "user %s does not exist", name));
	gid_t gid = order->has_gid ? order->gid : user->pw_gid;

	if (user->pw_uid != getuid() &&
	    (initgroups(user->pw_name, gid) || setgid(gid) || setuid(user->pw_uid)))
		fail(status, PROGRAM_FAULT_SYSTEM, strerror(errno));
}

/* The kernel reports a fault in a script's first line as a missing file or an unknown format. */
static const char *describe_exec_error(const char *path, int error)
{
	char line[256];

	if (error != ENOENT && error != ENOEXEC)
		return strerror(error);
	if (files_read_start(path, line, sizeof line) < 0 || strncmp(line, "\177ELF", 4) == 0)
		return strerror(error);
	if (mu_text_mark_length(line, strlen(line)))
		return "it starts with a byte order mark";
	if (strncmp(line, "#!", 2) != 0)
		return "it does not start with #! and an interpreter";
	if (line[strcspn(line, "\r\n")] == '\r')
		return "it has DOS line ends (CRLF)";
	return error == ENOENT ? "the interpreter in its first line does not exist" : strerror(error);
}

static void leave_supervisor(const Mu__ProgramOrder *order)
{
	sigset_t none;

	/* A child that hangs must not hold the locks. */
	close(PROGRAM_FD_RECORD);
	close(PROGRAM_FD_TURN);
	setsid();
	sigemptyset(&none);
	sigprocmask(SIG_SETMASK, &none, NULL);
	if (order->reset_oom_score)
		(void)files_write(AT_FDCWD, "/proc/self/oom_score_adj", 0, 0, "0", 1);
}

void child_run(const Mu__ProgramOrder *order, size_t index, int output_fd, struct child_shared *shared)
{
	struct program_status *status = &shared->status;
	char **argv = make_list(1, order->argument, order->n_argument);
	char **env = make_list(0, order->env, order->n_env);

	leave_supervisor(order);
	if (index == 0 && order->hook) {
		status->stage = PROGRAM_STAGE_HOOK;
		run_hook(order->hook, env, status);
		status->stage = PROGRAM_STAGE_OPENING;
	}
	if (index == 0)
		list_files(order, shared);
	if (shared->count == 0)
		_exit(0);
	argv[0] = shared->path[index];
	set_file(status, argv[0]);
	status->stage = PROGRAM_STAGE_RUNNING;
	if (order->input.len)
		dup2(open_input(order->input, status), STDIN_FILENO);
	if (output_fd >= 0) {
		dup2(output_fd, STDOUT_FILENO);
		dup2(output_fd, STDERR_FILENO);
	}
	fds_close_range(STDERR_FILENO + 1, ~0U, 0);
	if (order->user)
		become_user(order, status);
	execve(argv[0], argv, env);
	fail(status, PROGRAM_FAULT_EXEC, describe_exec_error(argv[0], errno));
}
