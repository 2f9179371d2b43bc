/* exec/common/spool.h: small files that are there whole or not at all. Blocks on the disk. */
#ifndef EXEC_SPOOL_H
#define EXEC_SPOOL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "proto/base/arena.h"
#include "proto/base/buf.h"
#include "proto/base/err.h"
#include "proto/schema/pb.h"

enum { EXE_SPOOL_FILE_MAX = 64 << 20 };

/* In SlurmdSpoolDir. The agent locks it. */
#define EXE_SPOOL_AGENT_LOCK "agent.lock"
/* In a run's directory, from the watchdog's freeze until the agent lets the run go on. */
#define EXE_SPOOL_FROZEN "frozen"

/* Writes DATA to NAME in the directory DIR beside and renames it into place; SYNC waits until file and
 * directory are on disk. 0 or MU_EIO. */
int exe_spool_write(int dir, const char *name, const void *data, size_t len, mode_t mode, bool sync,
		    struct mu_err *err);
/* MESSAGE as NAME, which is overwritten in place and which nobody reads before this has returned 0: what a crash may leave of
 * it must be told from a whole one by other means. */
int exe_spool_create_pb(int dir, const char *name, const ProtobufCMessage *message, struct mu_err *err);
int exe_spool_write_pb(int dir, const char *name, const ProtobufCMessage *message, bool sync,
		       struct mu_err *err);
/* Reads NAME into OUT. 0, MU_ENOENT, MU_ELIMIT, MU_EIO. */
int exe_spool_read(int dir, const char *name, struct mu_buf *out, struct mu_err *err);
/* The message in ARENA; MU_ECORRUPT where it does not decode. */
int exe_spool_read_pb(int dir, const char *name, const ProtobufCMessageDescriptor *type,
		      struct mu_arena *arena, ProtobufCMessage **ret, struct mu_err *err);
/* Removes the folder NAME in DIR with its files (no deeper folders). 0 or MU_EIO. */
int exe_spool_remove(int dir, const char *name, struct mu_err *err);

int64_t
exe_boot_usec(void); /* CLOCK_BOOTTIME: goes on in suspend, comparable between processes of one boot */
int64_t exe_wall_usec(void);

/* Whether the batch script of the run in DIR is being ended, or has ended and left processes, such as sruns, to be killed. */
bool exe_spool_script_is_over(int dir);

#endif
