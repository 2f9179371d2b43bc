/* exec/common/spool.c: atomic small files and the two clocks. */
#include "exec/common/spool.h"
#include "log/os/clock.h"
#include "log/os/files.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

/* Without O_TRUNC, because ext4 writes a file to disk at once if it was emptied and filled again. */
static int write_file(int dir, const char *name, const void *data, size_t len, mode_t mode, bool sync,
		      struct mu_err *err)
{
	int fd = openat(dir, name, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, mode);
	int rc = fd < 0 ? -errno : files_write_fd(fd, data, len);
	if (!rc && lseek(fd, 0, SEEK_END) != (off_t)len && ftruncate(fd, (off_t)len))
		rc = -errno;
	if (!rc && sync && fdatasync(fd))
		rc = -errno;
	if (fd >= 0 && close(fd) && !rc)
		rc = -errno;
	return rc ? mu_fail(err, MU_EIO, "spool file %s: %s", name, strerror(-rc)) : 0;
}

int exe_spool_write(int dir, const char *name, const void *data, size_t len, mode_t mode, bool sync,
		    struct mu_err *err)
{
	char beside[280];
	snprintf(beside, sizeof beside, "%s.new", name);
	int code = write_file(dir, beside, data, len, mode, sync, err);
	if (code)
		return code;
	if (renameat(dir, beside, dir, name))
		return mu_fail(err, MU_EIO, "spool file %s: %s", name, strerror(errno));
	if (sync && fsync(dir))
		return mu_fail(err, MU_EIO, "spool directory of %s: %s", name, strerror(errno));
	return 0;
}

int exe_spool_write_pb(int dir, const char *name, const ProtobufCMessage *message, bool sync,
		       struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf b = {0};
	mu_pb_pack(message, &b);
	return exe_spool_write(dir, name, b.data, b.len, 0600, sync, err);
}

int exe_spool_create_pb(int dir, const char *name, const ProtobufCMessage *message, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf b = {0};
	mu_pb_pack(message, &b);
	return write_file(dir, name, b.data, b.len, 0600, false, err);
}

int exe_spool_read(int dir, const char *name, struct mu_buf *out, struct mu_err *err)
{
	int rc = files_read(dir, name, O_NOFOLLOW, EXE_SPOOL_FILE_MAX, out);
	if (rc == -EFBIG)
		return mu_fail(err, MU_ELIMIT, "spool file %s is larger than %d bytes", name,
			       EXE_SPOOL_FILE_MAX);
	return rc ? mu_fail(err, rc == -ENOENT ? MU_ENOENT : MU_EIO, "spool file %s: %s", name, strerror(-rc)) : 0;
}

int exe_spool_read_pb(int dir, const char *name, const ProtobufCMessageDescriptor *type,
		      struct mu_arena *arena, ProtobufCMessage **ret, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf b = {0};
	int code = exe_spool_read(dir, name, &b, err);
	if (code)
		return code;
	ProtobufCMessage *m = mu_pb_unpack(type, b.data, b.len, arena);
	if (!m)
		return mu_fail(err, MU_ECORRUPT, "spool file %s does not contain a valid %s", name,
			       type->short_name);
	*ret = m;
	return 0;
}

int exe_spool_remove(int dir, const char *name, struct mu_err *err)
{
	int fd = openat(dir, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC | O_NOFOLLOW);
	DIR *d = fd < 0 ? NULL : fdopendir(fd);
	if (!d) {
		if (fd >= 0)
			close(fd);
		return errno == ENOENT
			   ? 0
			   : mu_fail(err, MU_EIO, "spool directory %s: %s", name, strerror(errno));
	}
	for (struct dirent *e; (e = readdir(d));)
		if (strcmp(e->d_name, ".") != 0 && strcmp(e->d_name, "..") != 0)
			unlinkat(fd, e->d_name, 0);
	closedir(d);
	if (unlinkat(dir, name, AT_REMOVEDIR) && errno != ENOENT)
		return mu_fail(err, MU_EIO, "spool directory %s: %s", name, strerror(errno));
	return 0;
}

int64_t exe_boot_usec(void)
{
	return clock_boot_usec();
}
int64_t exe_wall_usec(void)
{
	return clock_wall_usec();
}

bool exe_spool_script_is_over(int dir)
{
	return faccessat(dir, "step_batch.state", F_OK, 0) == 0;
}
