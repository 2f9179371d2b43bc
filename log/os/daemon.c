/* log/os/daemon.c: see daemon.h. The child sends its parent error lines, then a NUL byte and the exit code. */
#include "log/os/daemon.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <signal.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include "log/os/diag.h"

static bool starting;
static int to_parent = -1;

static _Noreturn void wait_for_child(pid_t child, int fd)
{
	FILE *from_child = fdopen(fd, "re");
	bool explained = false;
	int byte = EOF, status = 0;

	while (from_child && (byte = getc(from_child)) > 0) {
		(void)fputc(byte, stderr);
		explained = true;
	}
	if (byte == 0) {
		byte = getc(from_child);
		_exit(byte == EOF ? 1 : byte);
	}
	if (waitpid(child, &status, 0) == child && WIFSIGNALED(status))
		diag_fatal("the daemon was killed by signal %d while starting", WTERMSIG(status));
	if (!explained)
		diag_fatal("the daemon stopped while starting; run it with -D to see why");
	_exit(1);
}

static void redirect_to_null(int first_fd, int last_fd, int flags)
{
	int null = open("/dev/null", O_RDWR | O_CLOEXEC);

	for (int fd = first_fd; null >= 0 && fd <= last_fd; fd++)
		(void)dup3(null, fd, flags);
	if (null >= 0)
		close(null);
}

/* A closed standard stream must not be reused for the pipe or the log file. */
static void fill_standard_streams(void)
{
	for (int fd = 0; fd <= STDERR_FILENO; fd++)
		if (fcntl(fd, F_GETFD) < 0 && open("/dev/null", O_RDWR) < 0)
			return;
}

void daemon_start_foreground(void)
{
	(void)sigaction(SIGPIPE, &(struct sigaction){.sa_handler = SIG_IGN}, NULL);
	fill_standard_streams();
	starting = true;
	diag_copy_errors(STDERR_FILENO);
}

void daemon_start(bool background)
{
	int ends[2];

	daemon_start_foreground();
	if (!background)
		return;
	pid_t child = pipe2(ends, O_CLOEXEC) ? -1 : fork();

	if (child < 0)
		diag_fatal("cannot start in the background: %s", strerror(errno));
	close(ends[child ? 1 : 0]);
	if (child)
		wait_for_child(child, ends[0]);
	(void)setsid();
	redirect_to_null(STDIN_FILENO, STDERR_FILENO, 0);
	to_parent = ends[1];
	diag_copy_errors(to_parent);
}

/* sd_notify(3), NOTES: one datagram to a path, or to an abstract address if the name starts with '@'. */
static void notify_systemd(void)
{
	static const char message[] = "READY=1\n";
	const char *name = getenv("NOTIFY_SOCKET");
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	size_t len = name ? strlen(name) : 0;

	if (!len || len >= sizeof address.sun_path || (name[0] != '/' && name[0] != '@'))
		return;
	memcpy(address.sun_path, name, len);
	if (name[0] == '@')
		address.sun_path[0] = '\0';
	int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);

	if (fd < 0 || sendto(fd, message, strlen(message), MSG_NOSIGNAL, (struct sockaddr *)&address,
			     (socklen_t)(offsetof(struct sockaddr_un, sun_path) + len)) < 0)
		diag_error("cannot notify systemd at %s: %s", name, strerror(errno));
	if (fd >= 0)
		close(fd);
}

void daemon_ready(int exit_code)
{
	const char last[2] = {0, (char)exit_code};

	if (!starting)
		return;
	starting = false;
	notify_systemd();
	diag_copy_errors(-1);
	if (to_parent < 0)
		return;
	if (write(to_parent, last, sizeof last) < 0)
		diag_debug("the command that started this daemon is gone: %s", strerror(errno));
	/* Another thread may still be about to write to it, so the number must not be reused. */
	redirect_to_null(to_parent, to_parent, O_CLOEXEC);
}

bool daemon_is_starting(void)
{
	return starting;
}

void daemon_set_nice(const char *text)
{
	char *end;
	long value = strtol(text, &end, 10);

	if (end == text || *end || value < -20 || value > 19)
		diag_fatal("-n takes a nice value from -20 to 19, not \"%s\"", text);
	if (setpriority(PRIO_PROCESS, 0, (int)value))
		diag_error("cannot set the nice value to %ld: %s", value, strerror(errno));
}

void daemon_change_dir(const char *log_file, const char *dir)
{
	char path[PATH_MAX];

	(void)snprintf(path, sizeof path, "%s", log_file ? log_file : "");
	if ((path[0] != '/' || chdir(dirname(path))) && chdir(dir) && chdir("/var/tmp"))
		diag_error("cannot change to directory %s or /var/tmp: %s", dir, strerror(errno));
}
