/* See shepherd_bundle.h. */
#include "exec/stepd/shepherd_bundle.h"
#include "log/os/fds.h"
#include "log/os/files.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

static const char program[] = "muster-bundle";
static int program_fd = -1;

int shep_bundle_open(struct mu_err *err)
{
	char path[PATH_MAX];
	ssize_t len = readlink("/proc/self/exe", path, sizeof path - sizeof program);
	char *slash = len > 0 ? memrchr(path, '/', (size_t)len) : NULL;
	if (!slash)
		return mu_fail(err, MU_EIO, "cannot locate %s: /proc/self/exe: %s", program, strerror(errno));
	memcpy(slash + 1, program, sizeof program);
	program_fd = open(path, O_PATH | O_CLOEXEC);
	if (program_fd < 0)
		return mu_fail(err, MU_EIO, "cannot open %s: %s; install it beside muster-shepherd", path,
			       strerror(errno));
	return 0;
}

void shep_bundle_close_others(int keep_fd)
{
	int keep[] = {keep_fd < program_fd ? keep_fd : program_fd,
		      keep_fd < program_fd ? program_fd : keep_fd};
	int first = 3;
	for (size_t i = 0; i < sizeof keep / sizeof *keep; i++) {
		if (keep[i] > first)
			fds_close_range((unsigned)first, (unsigned)keep[i] - 1, 0);
		if (keep[i] >= first)
			first = keep[i] + 1;
	}
	fds_close_range((unsigned)first, ~0U, 0);
}

static _Noreturn void exec_program(const char *verb, int fd)
{
	char *argv[] = {(char *)program, (char *)verb, NULL};
	char *env[] = {NULL};
	if (dup2(fd, STDIN_FILENO) >= 0 && dup2(fd, STDOUT_FILENO) >= 0)
		fexecve(program_fd, argv, env);
	dprintf(fd, "cannot run %s: %s", program, strerror(errno));
	_exit(127);
}

/* The program reads all its input before it writes. If it fails, its exit status says so. */
static void exchange(int fd, const struct mu_buf *input, struct mu_buf *out)
{
	for (size_t sent = 0; sent < input->len;) {
		ssize_t n = TEMP_FAILURE_RETRY(send(fd, input->data + sent, input->len - sent, MSG_NOSIGNAL));
		if (n < 0)
			break;
		sent += (size_t)n;
	}
	shutdown(fd, SHUT_WR);
	(void)files_read_fd(fd, SIZE_MAX, out);
}

int shep_bundle_run(const char *verb, const struct mu_buf *input, struct mu_buf *out, struct mu_err *err)
{
	int pair[2];
	int status = -1;
	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair))
		return mu_fail(err, MU_EIO, "cannot run %s: %s", program, strerror(errno));
	pid_t pid = fork();
	if (pid == 0)
		exec_program(verb, pair[1]);
	if (pid < 0)
		mu_buf_printf(out, "cannot run %s: %s", program, strerror(errno));
	close(pair[1]);
	if (pid > 0) {
		exchange(pair[0], input, out);
		TEMP_FAILURE_RETRY(waitpid(pid, &status, 0));
	}
	close(pair[0]);
	if (status == 0)
		return 0;
	if (WIFSIGNALED(status))
		return mu_fail(err, MU_EIO, "%s was killed by signal %d", program, WTERMSIG(status));
	return mu_fail(err, MU_EIO, "%s", out->len ? (char *)out->data : "muster-bundle failed");
}
