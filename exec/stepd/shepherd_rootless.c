/* See shepherd_rootless.h. */
#include "exec/stepd/shepherd_rootless.h"
#include "log/os/files.h"

#include <errno.h>
#include <fcntl.h>
#include <mntent.h>
#include <sched.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/wait.h>
#include <unistd.h>

static bool protect_cgroups(void)
{
	const unsigned long read_only = MS_REMOUNT | MS_BIND | MS_RDONLY | MS_NOSUID | MS_NODEV | MS_NOEXEC;
	struct mntent entry;
	char text[8192];
	if (unshare(CLONE_NEWNS) || mount(NULL, "/", NULL, MS_REC | MS_SLAVE, NULL))
		return false;
	FILE *mounts = setmntent("/proc/self/mounts", "re");
	if (!mounts)
		return false;
	/* A mount that another one covers cannot be changed, and cannot be reached either. */
	while (getmntent_r(mounts, &entry, text, sizeof text))
		if (strncmp(entry.mnt_type, "cgroup", strlen("cgroup")) == 0)
			(void)mount(NULL, entry.mnt_dir, NULL, read_only, NULL);
	endmntent(mounts);
	return true;
}

static bool write_map(pid_t pid, const char *file)
{
	/* Runtimes take the map of all 4294967295 IDs for the host's. */
	static const char map[] = "0 0 4294967294\n";
	char path[64];
	snprintf(path, sizeof path, "/proc/%d/%s", pid, file);
	int fd = open(path, O_WRONLY | O_CLOEXEC);
	bool written = fd >= 0 && write(fd, map, strlen(map)) > 0;
	if (fd >= 0)
		close(fd);
	return written;
}

/* Only a process outside the namespace may map more than its own ID. runc also needs a mount namespace that
 * belongs to it. */
static bool enter_user_namespace(void)
{
	int entered[2], status = -1;
	pid_t self = getpid();
	char byte;
	if (pipe2(entered, O_CLOEXEC))
		return false;
	pid_t helper = fork();
	if (helper == 0) {
		close(entered[1]);
		bool mapped = read(entered[0], &byte, 1) == 0 && write_map(self, "uid_map") &&
			      write_map(self, "gid_map");
		_exit(mapped ? 0 : errno);
	}
	int error = helper < 0 || unshare(CLONE_NEWUSER | CLONE_NEWNS) ? errno : 0;
	close(entered[0]);
	close(entered[1]);
	while (helper > 0 && waitpid(helper, &status, 0) < 0 && errno == EINTR) {
	}
	errno = error ? error : WEXITSTATUS(status);
	return !error && status == 0;
}

/* In a user namespace, as in a system container, runtimes are rootless already. */
static bool has_all_ids(void)
{
	char map[128];

	return files_read_start("/proc/self/uid_map", map, sizeof map) > 0 && strstr(map, " 4294967295\n");
}

int shep_rootless_enter(struct mu_err *err)
{
	if (geteuid() != 0 || (protect_cgroups() && (!has_all_ids() || enter_user_namespace())))
		return 0;
	return mu_fail(err, MU_EIO, "cannot create the namespaces that keep root's container in its job: %s",
		       strerror(errno));
}
