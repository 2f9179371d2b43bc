/* exec/cgroup/cgroup_common.c: control file access and tables for both cgroup versions. */
#include "exec/cgroup/cgroup.h"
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
	char name[EXE_CGROUP_FILE];
	snprintf(name, sizeof name, "%s/%s/%s", mount, path, file);
	return files_write(AT_FDCWD, name, 0, 0, text, strlen(text));
}

int exe__cgroup_read(const char *mount, const char *path, const char *file, char *out, size_t cap)
{
	char name[EXE_CGROUP_FILE];
	snprintf(name, sizeof name, "%s/%s/%s", mount, path, file);
	ssize_t len = files_read_start(name, out, cap);
	return len < 0 ? (int)len : 0;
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
