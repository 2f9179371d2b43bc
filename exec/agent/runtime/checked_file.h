/* exec/agent/runtime/checked_file.h: spool files that hold one message behind its checksum.
 *
 *   c2 2a 20 | BLAKE2b-256 of the message | message
 *
 * The prefix is itself field 680 of the message, so agents up to 0.2.0 can read these files. Theirs have no prefix. */
#ifndef EXEC_AGENT_RUNTIME_CHECKED_FILE_H
#define EXEC_AGENT_RUNTIME_CHECKED_FILE_H

#include "exec/common/spool.h"

/* As exe_spool_write_pb. */
int checked_file_write(int dir, const char *name, const ProtobufCMessage *message, bool sync,
		       struct mu_err *err);
/* The message in ARENA, or NULL if the file is missing or damaged. */
void *checked_file_read(int dir, const char *name, const ProtobufCMessageDescriptor *type,
			bool needs_checksum, struct mu_arena *arena);

#endif
