/* cli/doctor/child.c: see child.h. */
#include "cli/doctor/child.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <poll.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/client/ask.h"
#include "log/os/nss.h"
#include "log/os/spawn.h"

enum { WORKERS_MAX = 64, OUTPUT_MAX = 1 << 20, ACCESS_MSEC = 3000, EXIT_NOT_RUN = 127 };

struct shared {
	atomic_size_t next_index;
	_Alignas(16) char results[];
};

/* Reads FD into OUT until all writers have closed it. False if LIMIT_MSEC passes first. */
static bool read_until_closed(int fd, unsigned limit_msec, struct mu_buf *out)
{
	int64_t deadline = cli_mono_msec() + limit_msec;
	char chunk[4096];

	for (int64_t left = limit_msec; left > 0; left = deadline - cli_mono_msec()) {
		if (poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, (int)left) <= 0)
			continue;
		ssize_t n = read(fd, chunk, sizeof chunk);
		if (n == 0)
			return true;
		if (n > 0 && out->len < OUTPUT_MAX)
			mu_buf_add(out, chunk, (size_t)n);
	}
	return false;
}

/* A child must not keep the caller's output open: one that is blocked in the kernel survives SIGKILL. */
static void redirect_output(int fd)
{
	(void)dup2(fd, STDOUT_FILENO);
	(void)dup2(fd, STDERR_FILENO);
}

static void end_child(pid_t pid, bool finished)
{
	if (!finished)
		(void)kill(pid, SIGKILL);
	(void)waitpid(pid, NULL, finished ? 0 : WNOHANG);
}

void *child_run_tasks(child_task task, void *arg, size_t count, size_t result_bytes, unsigned limit_msec,
		      struct mu_arena *arena)
{
	struct mu_buf output MU_CLEANUP(mu_buf_free) = {0};
	size_t bytes = sizeof(struct shared) + count * result_bytes, workers = 0;
	struct shared *shared = mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	pid_t worker[WORKERS_MAX];
	int channel[2];

	if (shared == MAP_FAILED || pipe2(channel, O_CLOEXEC))
		abort();
	while (workers < count && workers < WORKERS_MAX) {
		pid_t pid = fork();

		if (pid < 0)
			break;
		if (pid == 0) {
			redirect_output(channel[1]);
			for (size_t i; (i = atomic_fetch_add(&shared->next_index, 1)) < count;)
				task(arg, i, shared->results + i * result_bytes);
			_exit(0);
		}
		worker[workers++] = pid;
	}
	close(channel[1]);
	bool finished = read_until_closed(channel[0], limit_msec, &output);
	close(channel[0]);
	for (size_t i = 0; i < workers; i++)
		end_child(worker[i], finished);
	if (output.len)
		(void)fwrite(output.data, 1, output.len, stderr);
	void *results = mu_arena_dup(arena, shared->results, count * result_bytes);
	(void)munmap(shared, bytes);
	return results;
}

int child_run_program(char *const *argv, unsigned limit_msec, struct mu_arena *arena, char **ret_output)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf output = {0};
	struct spawn s = {.argv = argv, .fd = {[1] = SPAWN_OUTPUT, SPAWN_OUTPUT}, .limit_msec = limit_msec};
	int status = 0, rc = spawn_run(&s, &output, &status);

	*ret_output = mu_arena_strdup(arena, (char *)output.data);
	if (rc && rc != -ECHILD)
		return rc == -ETIMEDOUT ? -1 : EXIT_NOT_RUN;
	return WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

struct access_query {
	uid_t uid;
	const char *path;
	int mode;
};

struct access_result {
	bool done;
	int error;
};

bool child_become_user(uid_t uid)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};

	if (uid == getuid())
		return true;
	const struct passwd *user = nss_user_by_id(uid, &arena);

	return (user ? initgroups(user->pw_name, user->pw_gid) : setgroups(0, NULL)) == 0 &&
	       setgid(user ? user->pw_gid : uid) == 0 && setuid(uid) == 0;
}

static void access_task(void *arg, size_t index, void *result)
{
	const struct access_query *query = arg;
	struct access_result *r = result;

	if (!child_become_user(query->uid))
		r->error = -1;
	else
		r->error = access(query->path, query->mode) ? errno : 0;
	r->done = true;
}

int child_access_as(uid_t uid, const char *path, int mode, struct mu_arena *arena)
{
	struct access_query query = {uid, path, mode};

	if (getuid() != 0 && getuid() != uid)
		return -1;
	const struct access_result *r =
	    child_run_tasks(access_task, &query, 1, sizeof *r, ACCESS_MSEC, arena);
	return r->done ? r->error : ETIMEDOUT;
}
