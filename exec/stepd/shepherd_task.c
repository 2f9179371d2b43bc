/* exec/stepd/shepherd_task.c: what the site and the user run before and behind each task, in a child that is the
 * user already. Owns: the meaning of a prolog's output. */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "exec/common/spool.h"
#include "exec/stepd/shepherd_step.h"
#include "exec/stepd/shepherd_task.h"

enum { OUTPUT_MAX = 256 * 1024, EXPORTS_MAX = 1024, USER_EPILOG_SEC = 5 };

static char *program_path(struct mu_arena *arena, const ProtobufCBinaryData *word)
{
	return mu_arena_printf(arena, "%.*s", (int)word->len, (const char *)word->data);
}

/* Kills the process group of child PID unless it ends within LIMIT_SEC. SIGCHLD is blocked. */
static void enforce_limit(pid_t pid, time_t limit_sec, const sigset_t *child_signal)
{
	int64_t deadline_usec = exe_boot_usec() + limit_sec * INT64_C(1000000);
	setpgid(pid, pid);
	/* The wait also ends when either process is stopped or continued. */
	for (int64_t left_usec; (left_usec = deadline_usec - exe_boot_usec()) > 0;) {
		siginfo_t ended = {0};
		sigtimedwait(child_signal, NULL, &(struct timespec){left_usec / 1000000, left_usec % 1000000 * 1000});
		if (waitid(P_PID, (id_t)pid, &ended, WEXITED | WNOHANG | WNOWAIT) || ended.si_pid)
			return;
	}
	kill(-pid, SIGKILL);
}

/* Runs PROGRAM with its output in OUT (NULL: nowhere) and waits for it, at most LIMIT_SEC unless that is 0. As in Slurm,
 * the task gets the error output of an epilog (no OUT), but not that of a prolog. Its wait status, or -1. */
static int run(const char *program, char **env, struct mu_buf *out, time_t limit_sec)
{
	char *argv[] = {(char *)program, NULL}, chunk[4096];
	int fd[2] = {-1, -1}, status = -1;
	if (out && pipe2(fd, O_CLOEXEC))
		return -1;
	sigset_t child_signal, before;
	sigemptyset(&child_signal);
	sigaddset(&child_signal, SIGCHLD);
	sigprocmask(SIG_BLOCK, &child_signal, &before);
	pid_t pid = fork();
	if (pid > 0 && limit_sec)
		enforce_limit(pid, limit_sec, &child_signal);
	sigprocmask(SIG_SETMASK, &before, NULL);
	if (pid == 0) {
		if (limit_sec)
			setpgid(0, 0);
		int null_fd = open("/dev/null", O_RDWR | O_CLOEXEC);
		dup2(null_fd, 0);
		dup2(out ? fd[1] : null_fd, 1);
		if (out)
			dup2(null_fd, 2);
		execve(program, argv, env);
		_exit(127);
	}
	if (out) {
		close(fd[1]);
		for (ssize_t n; (n = read(fd[0], chunk, sizeof chunk)) > 0 || (n < 0 && errno == EINTR);)
			if (n > 0 && out->len < OUTPUT_MAX)
				mu_buf_add(out, chunk, (size_t)n);
		close(fd[0]);
	}
	while (pid > 0 && waitpid(pid, &status, 0) < 0)
		if (errno != EINTR)
			return -1;
	return pid > 0 ? status : -1;
}

/* Index of the entry that sets NAME (LEN bytes), or the number of entries. */
static size_t find(char **env, const char *name, size_t len)
{
	size_t i = 0;
	while (env[i] && !(strncmp(env[i], name, len) == 0 && env[i][len] == '='))
		i++;
	return i;
}

/* One line of a prolog's output. ENV has room for *ROOM entries more. */
static void obey(struct mu_arena *arena, char **env, size_t *room, const char *line)
{
	if (strncmp(line, "export ", 7) == 0 && strchr(line + 7, '=')) {
		const char *entry = line + 7 + strspn(line + 7, " ");
		size_t len = strcspn(entry, "=");
		while (len && entry[len - 1] == ' ')
			len--;
		size_t at = find(env, entry, len);
		if (!env[at] && (*room)-- == 0) {
			*room = 0;
			return;
		}
		if (!env[at])
			env[at + 1] = NULL;
		env[at] = mu_arena_printf(arena, "%.*s%s", (int)len, entry, strchr(entry, '='));
	} else if (strncmp(line, "unset ", 6) == 0) {
		const char *name = line + 6 + strspn(line + 6, " ");
		size_t len = strlen(name);
		while (len && name[len - 1] == ' ')
			len--;
		size_t at = find(env, name, len);
		for (; env[at]; at++)
			env[at] = env[at + 1];
	} else if (strncmp(line, "print ", 6) == 0 && line[6 + strspn(line + 6, " \t")]) {
		dprintf(1, "%s\n", line + 6 + strspn(line + 6, " \t"));
	}
}

/* A copy of ENV with SLURM_SCRIPT_CONTEXT, and with room for EXPORTS_MAX entries more. */
static char **with_context(struct mu_arena *arena, char **env, const char *context)
{
	size_t count = 0, room = 1;
	while (env[count])
		count++;
	char **copy = mu_arena_alloc(arena, (count + EXPORTS_MAX + 2) * sizeof *copy);
	memcpy(copy, env, (count + 1) * sizeof *copy);
	obey(arena, copy, &room, mu_arena_printf(arena, "export SLURM_SCRIPT_CONTEXT=%s", context));
	return copy;
}

/* A task ends with the exit code of its failed prolog, or with 1 if that was killed or could not be run. */
static int prolog_exit_code(const char *program, int status)
{
	return status > 0 && WIFEXITED(status) && access(program, X_OK) == 0 ? WEXITSTATUS(status) : 1;
}

void shep_task_give_up(const struct shep_plan *plan, int code)
{
	struct launch_word word = {.stage = STAGE_SITE_CODE};

	(void)!write(plan->launch_fd, &word, sizeof word);
	_exit(code);
}

void shep_task_prologs(struct shep_step *s, struct shep_plan *plan)
{
	size_t room = EXPORTS_MAX;
	char **env = with_context(&s->arena, plan->env, "prolog_task");
	for (size_t i = 0; i < s->order->n_task_prolog; i++) {
		MU_CLEANUP(mu_buf_free) struct mu_buf out = {0};
		const char *program = program_path(&s->arena, &s->order->task_prolog[i]);
		int status = run(program, env, &out, 0);
		for (char *line = out.len ? (char *)out.data : NULL; line && *line;) {
			char *end = line + strcspn(line, "\n");
			bool more = *end != 0;
			*end = 0;
			obey(&s->arena, env, &room, line);
			line = more ? end + 1 : end;
		}
		if (status != 0) {
			dprintf(2, "slurmstepd: error: task_prolog %s failed status=%d\n", program, status);
			if (s->order->user_prolog && i + 1 == s->order->n_task_prolog)
				_exit(prolog_exit_code(program, status)); /* No node is to blame for it. */
			shep_task_give_up(plan, prolog_exit_code(program, status));
		}
	}
	plan->env = env;
}

void shep_task_epilogs(const struct shep_step *s, const struct shep_plan *plan)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	char **env = with_context(&arena, plan->env, "epilog_task");
	for (size_t i = 0; i < s->order->n_task_epilog; i++) {
		time_t limit_sec = i == 0 && s->order->user_epilog ? USER_EPILOG_SEC : 0;
		int status = run(program_path(&arena, &s->order->task_epilog[i]), env, NULL, limit_sec);
		if (status != 0)
			dprintf(2, "slurmstepd: error: TaskEpilog failed status=%d\n",
				WIFEXITED(status) ? WEXITSTATUS(status) : status);
	}
}
