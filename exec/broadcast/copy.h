/* exec/broadcast/copy.h: a node's copy of a broadcast file, which appears whole or not at all.
 *
 * Until it is committed, it has no name, so that even a power failure leaves nothing. On file systems without O_TMPFILE,
 * such as NFS, it has a temporary one. The functions block, and return 0 or MU_EIO. */
#ifndef EXEC_BROADCAST_COPY_H
#define EXEC_BROADCAST_COPY_H

#include <stdbool.h>

#include "proto/base/arena.h"
#include "proto/base/buf.h"
#include "proto/base/err.h"
#include "proto/schema/wire.pb-c.h"

struct broadcast_copy {
	const Mu__BroadcastAsk *ask;
	const char *path, *directory, *temporary;
	int fd; /* for reading too */
	bool has_name;
	uint64_t reserved_bytes, written_bytes, flushed_bytes;
};

/* Only chooses the names, in ARENA. The path of ASK must be absolute. */
void broadcast_copy_init(struct broadcast_copy *copy, const Mu__BroadcastAsk *ask, struct mu_arena *arena);
/* Checks the destination, and creates the empty copy. */
int broadcast_copy_open(struct broadcast_copy *copy, struct mu_err *err);
/* Reserves the next piece of the file's space, so that a full disk shows before anything is sent. */
int broadcast_copy_reserve(struct broadcast_copy *copy, struct mu_err *err);
int broadcast_copy_append(struct broadcast_copy *copy, struct mu_view block, struct mu_err *err);
/* Closes the complete copy, and moves it to the destination. */
int broadcast_copy_commit(struct broadcast_copy *copy, struct mu_err *err);
/* Removes the temporary name, if that exists. */
void broadcast_copy_discard(const struct broadcast_copy *copy);

#endif
