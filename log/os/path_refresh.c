/* log/os/path_refresh.c: see path_refresh.h. */
#include "log/os/path_refresh.h"

#include <fcntl.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

static bool fetch_attributes(const char *path)
{
	struct statx st;

	return statx(AT_FDCWD, path, AT_STATX_FORCE_SYNC, STATX_MTIME, &st) == 0;
}

void path_refresh(const char *path)
{
	char prefix[PATH_MAX];
	bool exists = path[0] == '/' || fetch_attributes(".");

	for (const char *end = path; exists && *end;) {
		end = strchrnul(end + 1, '/');
		(void)snprintf(prefix, sizeof prefix, "%.*s", (int)(end - path), path);
		exists = fetch_attributes(prefix);
	}
}
