/* exec/cgroup/cgroup_base.c: see cgroup_base.h. */
#include "exec/cgroup/cgroup_base.h"

#include <fcntl.h>
#include <string.h>
#include <unistd.h>

static struct base {
	size_t len; /* of PREFIX; 0: not open */
	int fd;
	char prefix[EXE_CGROUP_FILE]; /* ends with a slash */
} bases[EXE_CONTROLLERS];

static size_t append(char text[EXE_CGROUP_FILE], size_t used, const char *more)
{
	size_t len = strnlen(more, EXE_CGROUP_FILE - 1 - used);

	memcpy(text + used, more, len);
	text[used + len] = 0;
	return used + len;
}

static void close_base(struct base *b)
{
	if (b->len)
		close(b->fd);
	b->len = 0;
}

static void open_base(struct base *b, const char *mount, const char *path)
{
	char prefix[EXE_CGROUP_FILE];
	size_t len = append(prefix, 0, mount);

	len = append(prefix, len, "/");
	len = append(prefix, len, path);
	append(prefix, len, "/");
	/* A cgroup that was removed has no files. */
	if (b->len && strcmp(b->prefix, prefix) == 0 && faccessat(b->fd, "cgroup.procs", F_OK, 0) == 0)
		return;
	close_base(b);
	b->fd = open(prefix, O_PATH | O_DIRECTORY | O_CLOEXEC);
	if (b->fd >= 0)
		b->len = append(b->prefix, 0, prefix);
}

void exe_cgroup_base_open(const struct exe_cgroup_host *host, const char *path)
{
	char parent[EXE_CGROUP_FILE];

	append(parent, 0, path);
	char *slash = strrchr(parent, '/');

	if (slash)
		*slash = 0;
	for (int c = 0; c < EXE_CONTROLLERS; c++)
		if (host->mount[c][0] && (host->kind == EXE_CGROUP_V1 || c == EXE_FREEZER))
			open_base(&bases[c], host->mount[c], parent);
}

void exe_cgroup_base_close(void)
{
	for (int c = 0; c < EXE_CONTROLLERS; c++)
		close_base(&bases[c]);
}

void exe_cgroup_base_descriptors(int ret[EXE_CONTROLLERS])
{
	for (int c = 0; c < EXE_CONTROLLERS; c++)
		ret[c] = bases[c].len ? bases[c].fd : -1;
}

void exe_cgroup_name(const char *mount, const char *path, const char *file, struct exe_cgroup_name *ret)
{
	size_t len = append(ret->full, 0, mount);

	len = append(ret->full, len, "/");
	len = append(ret->full, len, path);
	if (file) {
		len = append(ret->full, len, "/");
		len = append(ret->full, len, file);
	}
	ret->dir = AT_FDCWD;
	ret->relative = ret->full;
	for (const struct base *b = bases; b < bases + EXE_CONTROLLERS; b++)
		if (b->len && b->len < len && memcmp(b->prefix, ret->full, b->len) == 0) {
			ret->dir = b->fd;
			ret->relative = ret->full + b->len;
			return;
		}
}
