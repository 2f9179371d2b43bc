/* log/os/offload.h: calls that may hang, made on behalf of a thread that must not.
 *
 * A call runs on a thread of its own, and the caller waits for it briefly. If that is not enough, the caller gets
 * MU_EBUSY and repeats the request later. A repetition, which has the same work and name, starts no second thread
 * and takes the result when there is one. A result that nobody takes within a few seconds is dropped. At most
 * OFFLOAD_THREADS_MAX threads run the same work, so one hung server does not hold up other kinds of call.
 *
 * Threads: any. */
#ifndef LOG_OS_OFFLOAD_H
#define LOG_OS_OFFLOAD_H

#include <stdbool.h>

#include "proto/base/buf.h"
#include "proto/base/err.h"

enum { OFFLOAD_THREADS_MAX = 16, OFFLOAD_WAIT_MSEC = 10 };

struct offload {
	/* Returns 0 or a code other than MU_EBUSY. It runs after fds_isolate_thread, so it must not log. */
	int (*work)(const char *name, const void *data, struct mu_buf *out, struct mu_err *err);
	const char *name; /* the path or host that may hang; copied */
	const void *data; /* copied; without data_bytes it is borrowed for ever */
	size_t data_bytes;
	unsigned wait_msec;	 /* from the start of the call; 0: OFFLOAD_WAIT_MSEC */
	bool shares_descriptors; /* no fds_isolate_thread: name service modules keep theirs open */
};

/* The work's result, with its output appended to OUT, or MU_EBUSY. OUT and ERR may be NULL. A call that takes
 * seconds is logged once. */
int offload_call(const struct offload *request, struct mu_buf *out, struct mu_err *err);

/* Appends at most MAX_BYTES of the file to OUT. 0, MU_EBUSY, or MU_EIO with the system's error text. */
int offload_read_file(const char *path, size_t max_bytes, struct mu_buf *out, struct mu_err *err);

/* MU_EBUSY while opening PATH hangs; otherwise 0, even if there is no such file. It goes before vfork or
 * posix_spawn, which wait until the child has opened its program. */
int offload_probe(const char *path, struct mu_err *err);

#endif
