/* exec/cgroup/cgroup_common.c: control file access and tables for both cgroup versions. */
#include "exec/cgroup/cgroup.h"
#include "exec/cgroup/cgroup_base.h"
#include "log/os/files.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

const char *exe__controller_word(enum exe_controller c)
{
	static const char *const word[EXE_CONTROLLERS] = {"cpuset",  "memory", "devices",
							  "freezer", "pids",   "cpuacct"};
	return word[c];
}

int exe__cgroup_write(const char *mount, const char *path, const char *file, const char *text)
{
	struct exe_cgroup_name name;
	exe_cgroup_name(mount, path, file, &name);
	return files_write(name.dir, name.relative, 0, 0, text, strlen(text));
}

int exe__cgroup_read(const char *mount, const char *path, const char *file, char *out, size_t cap)
{
	struct exe_cgroup_name name;
	exe_cgroup_name(mount, path, file, &name);
	int fd = openat(name.dir, name.relative, O_RDONLY | O_CLOEXEC);
	/* One read returns a whole control file, but for the lists of processes. */
	ssize_t len = fd < 0 ? -1 : TEMP_FAILURE_RETRY(read(fd, out, cap - 1));
	int code = len < 0 ? -errno : 0;
	if (fd >= 0)
		close(fd);
	out[len < 0 ? 0 : len] = 0;
	return code;
}

uint64_t exe__cgroup_number(const char *mount, const char *path, const char *file, const char *key)
{
	char text[4096];
	if (!mount[0] || exe__cgroup_read(mount, path, file, text, sizeof text) < 0)
		return 0;
	if (!key)
		return strtoull(text, NULL, 10);
	size_t len = strlen(key);
	for (const char *line = text; line && *line; line = strchr(line, '\n'), line = line ? line + 1 : NULL)
		if (strncmp(line, key, len) == 0 && line[len] == ' ')
			return strtoull(line + len + 1, NULL, 10);
	return 0;
}

int exe__cgroup_set(const struct exe_cgroup_host *host, enum exe_controller c, const char *path,
		    const char *file, const char *text, struct mu_err *err)
{
	if (!host->mount[c][0])
		return mu_fail(err, MU_EIO, "%s=%s cannot be enforced: this host has no %s cgroup controller",
			       file, text, exe__controller_word(c));
	int code = exe__cgroup_write(host->mount[c], path, file, text);
	if (code < 0)
		return mu_fail(err, MU_EIO, "%s=%s cannot be set on %s: %s", file, text, path,
			       strerror(-code));
	return 0;
}
