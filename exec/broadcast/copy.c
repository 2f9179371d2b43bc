/* exec/broadcast/copy.c: see copy.h. */
#include "exec/broadcast/copy.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#include "log/os/files.h"
#include "log/os/path_refresh.h"

/* No system call handles more, so that a slow disk does not make the node seem silent. */
enum { PIECE_BYTES = 64 << 20 };

static int fail(struct mu_err *err, int error)
{
	return mu_fail(err, MU_EIO, "%s", strerror(error));
}

void broadcast_copy_init(struct broadcast_copy *copy, const Mu__BroadcastAsk *ask, struct mu_arena *arena)
{
	const char *path = mu_arena_printf(arena, "%.*s", (int)ask->path.len, (const char *)ask->path.data);
	uint64_t suffix = 0;

	assert(path[0] == '/');
	if (getrandom(&suffix, sizeof suffix, 0) != (ssize_t)sizeof suffix)
		abort();
	*copy = (struct broadcast_copy){.ask = ask, .path = path, .fd = -1};
	copy->directory = mu_arena_printf(arena, "%.*s/", (int)(strrchr(path, '/') - path), path);
	copy->temporary = mu_arena_printf(arena, "%s.sbcast.%016" PRIx64, copy->directory, suffix);
}

static int check_destination(const struct broadcast_copy *copy, struct mu_err *err)
{
	struct stat st;

	path_refresh(copy->path);
	if (stat(copy->path, &st))
		return errno == ENOENT ? 0 : fail(err, errno);
	if (S_ISDIR(st.st_mode))
		return fail(err, EISDIR);
	if (!S_ISREG(st.st_mode))
		return mu_fail(err, MU_EIO, "Not a regular file");
	return copy->ask->replace ? 0 : fail(err, EEXIST);
}

int broadcast_copy_open(struct broadcast_copy *copy, struct mu_err *err)
{
	if (copy->ask->create_directory && mkdir(copy->directory, 0755) && errno != EEXIST)
		return fail(err, errno);
	if (check_destination(copy, err))
		return MU_EIO;
	copy->fd = open(copy->directory, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
	copy->has_name = copy->fd < 0;
	if (copy->has_name)
		copy->fd = open(copy->temporary, O_CREAT | O_EXCL | O_RDWR | O_CLOEXEC, 0600);
	return copy->fd < 0 ? fail(err, errno) : 0;
}

int broadcast_copy_reserve(struct broadcast_copy *copy, struct mu_err *err)
{
	uint64_t len = MIN(copy->ask->size_bytes - copy->reserved_bytes, PIECE_BYTES);

	if (fallocate(copy->fd, 0, (off_t)copy->reserved_bytes, (off_t)len) == 0)
		copy->reserved_bytes += len;
	else if (errno == ENOSPC || errno == EDQUOT || errno == EFBIG)
		return fail(err, errno);
	else /* This file system cannot reserve. */
		copy->reserved_bytes = copy->ask->size_bytes;
	return 0;
}

int broadcast_copy_append(struct broadcast_copy *copy, struct mu_view block, struct mu_err *err)
{
	assert(block.len <= copy->ask->size_bytes - copy->written_bytes);
	if (files_write_fd(copy->fd, block.data, block.len))
		return fail(err, errno);
	copy->written_bytes += block.len;
	if (copy->written_bytes - copy->flushed_bytes < PIECE_BYTES)
		return 0;
	/* NFS writes its cache back when a descriptor is closed. */
	copy->flushed_bytes = copy->written_bytes;
	int duplicate = fcntl(copy->fd, F_DUPFD_CLOEXEC, 0);

	return duplicate >= 0 && close(duplicate) ? fail(err, errno) : 0;
}

int broadcast_copy_commit(struct broadcast_copy *copy, struct mu_err *err)
{
	const Mu__BroadcastAsk *ask = copy->ask;
	const struct timespec times[] = {{.tv_sec = ask->accessed_sec}, {.tv_sec = ask->modified_sec}};
	char unnamed[32];

	assert(copy->written_bytes == ask->size_bytes);
	if (fchmod(copy->fd, ask->mode & 07777) || (ask->has_modified_sec && futimens(copy->fd, times)))
		return fail(err, errno);
	(void)snprintf(unnamed, sizeof unnamed, "/proc/self/fd/%d", copy->fd);
	if (!copy->has_name && linkat(AT_FDCWD, unnamed, AT_FDCWD, copy->temporary, AT_SYMLINK_FOLLOW))
		return fail(err, errno);
	if (close(copy->fd) || rename(copy->temporary, copy->path))
		return fail(err, errno);
	return 0;
}

void broadcast_copy_discard(const struct broadcast_copy *copy)
{
	(void)unlink(copy->temporary);
}
