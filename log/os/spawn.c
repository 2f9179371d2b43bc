/* log/os/spawn.c: see spawn.h. */
#include "log/os/spawn.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <string.h>
#include <unistd.h>

#include "log/os/clock.h"
#include "log/os/files.h"

enum { POLL_MSEC_MAX = 50 };

/* posix_spawn cannot change the user, so util-linux's setpriv does that, and also looks up the groups. */
static char **setpriv_words(const struct spawn *s, const char *program, struct mu_arena *arena)
{
	const char *prefix[] = {"/usr/bin/setpriv",
				mu_arena_printf(arena, "--reuid=%u", s->uid),
				mu_arena_printf(arena, "--regid=%u", s->gid),
				"--init-groups",
				"--",
				program};
	size_t count = 0;

	while (s->argv[count])
		count++;
	char **words = mu_arena_alloc(arena, sizeof prefix + count * sizeof *words);

	memcpy(mempcpy(words, prefix, sizeof prefix), s->argv + 1, count * sizeof *words);
	return words;
}

static void isolate(enum spawn_isolation isolation, posix_spawnattr_t *attributes)
{
	static const short flags[] = {
	    [SPAWN_GROUP] = POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETPGROUP,
	    [SPAWN_SESSION] = POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF | POSIX_SPAWN_SETSID,
	};
	sigset_t none, all;

	sigemptyset(&none);
	sigfillset(&all);
	posix_spawnattr_setsigmask(attributes, &none);
	posix_spawnattr_setsigdefault(attributes, &all);
	posix_spawnattr_setflags(attributes, flags[isolation]);
}

/* Each source is first copied above the targets, so that no dup2 replaces another's source. The caller closes
 * those of COPIES that are positive. Returns 0 or an errno value. */
static int add_actions(const struct spawn *s, posix_spawn_file_actions_t *actions, int copies[SPAWN_FDS])
{
	int error = s->dir ? posix_spawn_file_actions_addchdir_np(actions, s->dir) : 0;

	for (int i = 0; !error && i < SPAWN_FDS; i++) {
		if (s->fd[i] == SPAWN_NULL) {
			error = posix_spawn_file_actions_addopen(actions, i, "/dev/null", O_RDWR, 0);
		} else if (s->fd[i] != SPAWN_INHERIT) {
			copies[i] = fcntl(s->fd[i] - SPAWN_FD(0), F_DUPFD_CLOEXEC, SPAWN_FDS);
			error =
			    copies[i] < 0 ? errno : posix_spawn_file_actions_adddup2(actions, copies[i], i);
		} else if (s->isolation && i > STDERR_FILENO) {
			error = posix_spawn_file_actions_addclose(actions, i);
		}
	}
	return error || !s->isolation ? error : posix_spawn_file_actions_addclosefrom_np(actions, SPAWN_FDS);
}

int spawn_start(const struct spawn *s, pid_t *ret_pid)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const char *program = s->program ? s->program : s->argv[0];
	char *const *argv = s->argv;
	posix_spawn_file_actions_t actions;
	posix_spawnattr_t attributes;
	int copies[SPAWN_FDS] = {0};

	if (s->as_user && s->uid != geteuid()) {
		argv = setpriv_words(s, program, &arena);
		program = argv[0];
	}
	posix_spawnattr_init(&attributes);
	posix_spawn_file_actions_init(&actions);
	isolate(s->isolation, &attributes);
	int error = add_actions(s, &actions, copies);

	if (!error)
		error =
		    posix_spawnp(ret_pid, program, &actions, &attributes, argv, s->env ? s->env : environ);
	for (int i = 0; i < SPAWN_FDS; i++)
		if (copies[i] > 0)
			close(copies[i]);
	posix_spawn_file_actions_destroy(&actions);
	posix_spawnattr_destroy(&attributes);
	return -error;
}

/* Takes what is in the pipe. False once all writers have closed it. */
static bool collect(int fd, struct mu_buf *output)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf piece = {0};
	size_t room = output && output->len < SPAWN_OUTPUT_MAX ? SPAWN_OUTPUT_MAX - output->len : 0;
	int rc = files_read_fd(fd, SPAWN_OUTPUT_MAX, &piece);

	if (room)
		mu_buf_add(output, piece.data, piece.len < room ? piece.len : room);
	return rc == -EAGAIN || rc == -EFBIG;
}

/* The exit is polled for, because a process that the program leaves behind may keep the pipe open. */
static int supervise(const struct spawn *s, pid_t pid, int fd, struct mu_buf *output, int *ret_status)
{
	int64_t deadline_usec = clock_mono_usec() + (int64_t)s->limit_msec * 1000;

	for (int msec = 1;; msec += msec < POLL_MSEC_MAX) {
		pid_t ended = ret_status ? waitpid(pid, ret_status, WNOHANG) : 0;

		if (fd >= 0 && !collect(fd, output))
			fd = -1;
		if (ended || (!ret_status && fd < 0))
			return ended < 0 ? -ECHILD : 0;
		if (s->limit_msec && clock_mono_usec() >= deadline_usec) {
			kill(s->isolation ? -pid : pid, SIGKILL);
			return -ETIMEDOUT;
		}
		(void)poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, msec);
	}
}

int spawn_run(const struct spawn *s, struct mu_buf *output, int *ret_status)
{
	struct spawn piped = *s;
	pid_t pid = 0;
	int ends[2];

	if (output)
		mu_buf_str(output, "");
	if (pipe2(ends, O_CLOEXEC))
		return -errno;
	for (int i = 0; i < SPAWN_FDS; i++)
		if (s->fd[i] == SPAWN_OUTPUT)
			piped.fd[i] = SPAWN_FD(ends[1]);
	int rc = fcntl(ends[0], F_SETFL, O_NONBLOCK) ? -errno : spawn_start(&piped, &pid);

	close(ends[1]);
	if (!rc)
		rc = supervise(s, pid, ends[0], output, ret_status);
	close(ends[0]);
	return rc;
}

char *spawn_find(const char *name, const char *places, struct mu_arena *arena)
{
	char self[PATH_MAX] = "", *rest = mu_arena_strdup(arena, places);
	const char *slash = readlink("/proc/self/exe", self, sizeof self - 1) > 0 ? strrchr(self, '/') : NULL;

	while (slash && rest) {
		char *path =
		    mu_arena_printf(arena, "%.*s/%s%s", (int)(slash - self), self, strsep(&rest, ":"), name);

		if (access(path, X_OK) == 0)
			return path;
	}
	return NULL;
}
