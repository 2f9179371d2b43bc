/* cli/tunnel/tmux_dir.c: see tmux_dir.h. tmux(1) has its sockets in $TMUX_TMPDIR/tmux-UID, by default below /tmp. */
#include "cli/tunnel/tmux_dir.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "log/os/files.h"
#include "log/os/rmtree.h"
#include "proto/base/arena.h"

#define JOB_PREFIX "muster-job-"

enum { ENVIRONMENT_BYTES_MAX = 64 << 20 };

static const char *variable_or(const char *name, const char *fallback)
{
	const char *value = getenv(name);

	return value && *value ? value : fallback;
}

/* The server that tmux would use with TMPDIR; 0 if there is none. */
static pid_t find_server(const char *tmpdir)
{
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	struct ucred peer = {0};

	if (fd < 0)
		return 0;
	(void)snprintf(address.sun_path, sizeof address.sun_path, "%s/tmux-%u/default", tmpdir, getuid());
	if (connect(fd, (struct sockaddr *)&address, sizeof address) == 0)
		(void)getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &(socklen_t){sizeof peer});
	close(fd);
	return peer.pid;
}

static bool is_in_job(pid_t pid, const char *job, struct mu_arena *arena)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf variables = {0};
	const char *wanted = mu_arena_printf(arena, "SLURM_JOB_ID=%s", job);

	if (!pid || files_read(AT_FDCWD, mu_arena_printf(arena, "/proc/%d/environ", pid), 0,
			       ENVIRONMENT_BYTES_MAX, &variables))
		return false;
	for (size_t at = 0; at < variables.len; at += strlen((char *)variables.data + at) + 1)
		if (strcmp((char *)variables.data + at, wanted) == 0)
			return true;
	return false;
}

/* Creates the user's private directory PATH if need be, and applies flock's OPERATION. A descriptor, or -1 with errno set. */
static int lock_directory(const char *path, int operation)
{
	struct stat st;

	if (mkdir(path, 0700) && errno != EEXIST)
		return -1;
	int fd = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);

	if (fd < 0)
		return -1;
	if (fstat(fd, &st) == 0 && st.st_uid == getuid() && !(st.st_mode & S_IRWXO) &&
	    flock(fd, operation) == 0)
		return fd;
	close(fd);
	errno = EPERM;
	return -1;
}

static void remove_unused(const char *parent, struct mu_arena *arena)
{
	DIR *dir = opendir(parent);

	if (!dir)
		return;
	for (const struct dirent *entry; (entry = readdir(dir));) {
		if (strncmp(entry->d_name, JOB_PREFIX, strlen(JOB_PREFIX)) != 0)
			continue;
		const char *path = mu_arena_printf(arena, "%s/%s", parent, entry->d_name);
		int fd = lock_directory(path, LOCK_EX | LOCK_NB);

		if (fd < 0)
			continue;
		if (!find_server(path))
			(void)rmtree(path);
		close(fd);
	}
	closedir(dir);
}

int tmux_dir_select(struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const char *job = variable_or("SLURM_JOB_ID", "0");
	const char *parent = mu_arena_printf(&arena, "/tmp/tmux-%u", getuid());
	const char *own = mu_arena_printf(&arena, "%s/" JOB_PREFIX "%s-%.20s", parent, job,
					  variable_or("SLURM_CLUSTER_NAME", ""));

	if (!find_server(own) && is_in_job(find_server(variable_or("TMUX_TMPDIR", "/tmp")), job, &arena))
		return 0;
	/* This lock keeps others from removing the job's directory before that has its own. */
	int parent_fd = lock_directory(parent, LOCK_EX), code = 0;

	if (parent_fd < 0)
		return mu_fail(err, MU_EIO, "cannot use %s: %s", parent, strerror(errno));
	remove_unused(parent, &arena);
	if (lock_directory(own, LOCK_SH) < 0 || setenv("TMUX_TMPDIR", own, 1))
		code = mu_fail(err, MU_EIO, "cannot use %s: %s", own, strerror(errno));
	close(parent_fd);
	return code;
}
