/* exec/stepd/shepherd_libpmi.c: how tasks find Muster's PMI libraries, and libpmi.so its step daemon. */
#include "exec/stepd/shepherd_libpmi.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "exec/common/pmi_socket.h"

enum { ANCESTORS_MAX = 64 };

int shep_libpmi_listen(struct shep_step *s, char **ret_variable)
{
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	socklen_t len = sizeof address;
	int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	if (fd < 0)
		return -1;
	/* unix(7), "Autobind feature": the kernel picks a free name, so no other user can take it first. */
	if (bind(fd, (struct sockaddr *)&address, sizeof address.sun_family) || listen(fd, SOMAXCONN) ||
	    getsockname(fd, (struct sockaddr *)&address, &len)) {
		int error = errno;
		close(fd);
		errno = error;
		return -1;
	}
	*ret_variable = mu_arena_printf(&s->arena, EXE_PMI_SOCKET_VARIABLE "=%s", address.sun_path + 1);
	return fd;
}

/* Returns 0 if the process is gone. */
static pid_t parent_of(pid_t pid)
{
	char path[32], text[512];
	(void)snprintf(path, sizeof path, "/proc/%d/stat", (int)pid);
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return 0;
	ssize_t len = read(fd, text, sizeof text - 1);
	close(fd);
	if (len <= 0)
		return 0;
	text[len] = 0;
	/* The line is "PID (NAME) STATE PARENT ...", and the name may contain anything. */
	const char *name_end = strrchr(text, ')');
	if (!name_end || strlen(name_end) < sizeof ") S ")
		return 0;
	return (pid_t)strtol(name_end + strlen(") S "), NULL, 10);
}

/* Each task leads a session, which also holds the processes whose parent has ended. */
static struct shep_task *task_of(struct shep_step *s, pid_t pid)
{
	for (int i = 0; i < ANCESTORS_MAX && pid > 1; i++, pid = parent_of(pid)) {
		pid_t session = getsid(pid);
		for (struct shep_task *t = s->task; session > 0 && t < s->task + s->task_count; t++)
			if (t->pid == session && !t->ended)
				return t;
	}
	return NULL;
}

struct shep_task *shep_libpmi_accept(struct shep_step *s, int listener, int *ret_fd)
{
	struct ucred peer;
	socklen_t len = sizeof peer;
	struct shep_task *t = NULL;
	int fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
	if (fd < 0)
		return NULL;
	if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &len) == 0)
		t = task_of(s, peer.pid);
	if (t)
		*ret_fd = fd;
	else
		close(fd);
	return t;
}

/* Returns NULL unless PATH has the name of one of the two libraries, with or without a version. */
static const char *library_name(const char *path)
{
	static const char *const names[] = {"libpmi.so", "libpmi2.so"};
	const char *slash = strrchr(path, '/');
	for (size_t i = 0; slash && i < sizeof names / sizeof *names; i++)
		if (strncmp(slash + 1, names[i], strlen(names[i])) == 0)
			return names[i];
	return NULL;
}

/* Scripts name the library by a path of the site's Slurm. Without a library, Intel MPI would run each task as
 * a job of its own. */
void shep_libpmi_replace_missing(struct shep_step *s, char **env)
{
	static const char prefix[] = "I_MPI_PMI_LIBRARY=";
	char program[PATH_MAX];
	while (*env && strncmp(*env, prefix, strlen(prefix)) != 0)
		env++;
	if (!*env)
		return;
	const char *named = *env + strlen(prefix), *name = library_name(named);
	if (!name || access(named, F_OK) == 0)
		return;
	ssize_t len = readlink("/proc/self/exe", program, sizeof program);
	const char *slash = len > 0 ? memrchr(program, '/', (size_t)len) : NULL;
	if (!slash)
		return;
	char *ours =
	    mu_arena_printf(&s->arena, "%s%.*s/pmi/%s", prefix, (int)(slash - program), program, name);
	/* A plugin may have moved the task into a container that lacks this directory. */
	if (access(ours + strlen(prefix), R_OK) == 0)
		*env = ours;
}
