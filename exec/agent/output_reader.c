/* exec/agent/output_reader.c: see output_reader.h. */
#include "exec/agent/output_reader.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <linux/capability.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "log/client/output_ticket.h"
#include "log/net/stream.h"
#include "log/os/files.h"
#include "log/os/path_refresh.h"
#include "proto/schema/pb.h"

enum { LIMIT_SEC = 10, ORDER_BYTES_MAX = 1 << 20 };

/* Even for a job of root, no capability is left. An agent that is not root runs only its own user's jobs. */
static int become_owner(const Mu__OutputOrder *order, struct mu_err *err)
{
	struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
	struct __user_cap_data_struct none[_LINUX_CAPABILITY_U32S_3] = {0};
	bool is_owner = geteuid() != 0 && geteuid() == order->uid;

	if (!is_owner &&
	    (setgroups(order->n_groups, order->groups) || setresgid(order->gid, order->gid, order->gid) ||
	     setresuid(order->uid, order->uid, order->uid)))
		return mu_fail(err, MU_EIO, "cannot change to user %u: %s", order->uid, strerror(errno));
	if (syscall(SYS_capset, &header, none))
		return mu_fail(err, MU_EIO, "cannot give up privileges: %s", strerror(errno));
	return 0;
}

static int fail_with_errno(struct mu_err *err)
{
	int code = MU_EIO;

	if (errno == ENOENT || errno == ENOTDIR)
		code = MU_ENOENT;
	else if (errno == EACCES || errno == EPERM || errno == ELOOP)
		code = MU_EPERM;
	return mu_fail(err, code, "%s", strerror(errno));
}

/* Nothing is opened before it is known to be the owner's regular file: opening a FIFO waits, and opening a device can
 * act on it. A file that is swapped in meanwhile is checked like any other. Descriptors end with the process. */
static int open_own_file(const char *path, uid_t owner, int *ret_fd, struct mu_err *err)
{
	char again[32];
	struct stat st;

	path_refresh(path);
	if (lstat(path, &st))
		return fail_with_errno(err);
	if (S_ISLNK(st.st_mode) && st.st_uid != owner)
		return mu_fail(err, MU_EPERM, "it is a link that another user has made");
	int pinned = open(path, O_PATH | O_CLOEXEC | (S_ISLNK(st.st_mode) ? 0 : O_NOFOLLOW));

	if (pinned < 0 || fstat(pinned, &st))
		return fail_with_errno(err);
	if (!S_ISREG(st.st_mode))
		return mu_fail(err, MU_EPERM, "it is not a regular file");
	if (st.st_uid != owner)
		return mu_fail(err, MU_EPERM, "it does not belong to the job's owner");
	(void)snprintf(again, sizeof again, "/proc/self/fd/%d", pinned);
	*ret_fd = open(again, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	return *ret_fd < 0 ? fail_with_errno(err) : 0;
}

static int read_piece(const Mu__OutputOrder *order, const char *path, Mu__OutputPiece *piece,
		      struct mu_err *err)
{
	static uint8_t data[OUTPUT_PIECE_BYTES];
	struct stat st;
	int fd = -1;

	if (become_owner(order, err) || open_own_file(path, order->uid, &fd, err))
		return err->code;
	if (fstat(fd, &st)) /* Over NFS, only an open gets the current size. */
		return fail_with_errno(err);
	int64_t offset =
	    order->offset < 0 ? MAX(st.st_size + order->offset, 0) : MIN(order->offset, st.st_size);
	ssize_t len = pread(fd, data, (size_t)MIN(st.st_size - offset, OUTPUT_PIECE_BYTES), offset);

	if (len < 0)
		return fail_with_errno(err);
	piece->has_offset = piece->has_size = piece->has_data = true;
	piece->offset = (uint64_t)offset;
	piece->size = (uint64_t)st.st_size;
	piece->data = (ProtobufCBinaryData){(size_t)len, data};
	return 0;
}

void output_reader_run(void)
{
	struct mu_buf packed = {0}, path = {0}, answer = {0}, frames = {0};
	Mu__OutputPiece piece = MU__OUTPUT_PIECE__INIT;
	struct mu_arena arena = {0};
	struct mu_err err = {0};

	alarm(LIMIT_SEC);
	if (files_read_fd(STDIN_FILENO, ORDER_BYTES_MAX, &packed))
		_exit(1);
	close(STDIN_FILENO);
	const Mu__OutputOrder *order =
	    (Mu__OutputOrder *)mu_pb_unpack(&mu__output_order__descriptor, packed.data, packed.len, &arena);

	if (!order || !order->path.len || !order->key.len)
		_exit(1);
	mu_buf_add(&path, order->path.data, order->path.len);
	piece.has_code = true;
	piece.code = read_piece(order, (const char *)path.data, &piece, &err);
	piece.text = piece.code ? err.text : NULL;
	output_piece_seal(order, &piece, &answer);
	stream_put(&frames, STREAM_OUTPUT, 0, answer.data, answer.len);
	(void)fcntl(STDOUT_FILENO, F_SETFL, 0); /* The agent's sockets do not block. */
	_exit(stream_write_all(STDOUT_FILENO, frames.data, frames.len, &err) ? 1 : 0);
}
