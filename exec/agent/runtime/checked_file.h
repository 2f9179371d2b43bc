/* exec/agent/runtime/checked_file.h: spool files that hold one message behind its checksum.
 *
 *   c2 2a 20 | BLAKE2b-256 of the rest | message | optional padding: c2 2a, length, zeros
 *
 * The prefix and the padding are field 680 of the message. The files of agents up to 0.2.0 have no prefix. */
#ifndef EXEC_AGENT_RUNTIME_CHECKED_FILE_H
#define EXEC_AGENT_RUNTIME_CHECKED_FILE_H

#include "exec/common/spool.h"

/* As exe_spool_write_pb. */
int checked_file_write(int dir, const char *name, const ProtobufCMessage *message, bool sync,
		       struct mu_err *err);
/* The same without a sync. The file has the size that checked_file_overwrite gives it, so that only its data will change. */
int checked_file_write_padded(int dir, const char *name, const ProtobufCMessage *message, struct mu_err *err);
/* Creates the file, or overwrites it in place, which is much cheaper than replacing it. A process that is killed leaves
 * the old or the new content, but a power cut may leave neither. False if that fails, or if the old or the new content
 * takes more than a page; use checked_file_write then. */
bool checked_file_overwrite(int dir, const char *name, const ProtobufCMessage *message);
/* The message in ARENA, or NULL if the file is missing or damaged. */
void *checked_file_read(int dir, const char *name, const ProtobufCMessageDescriptor *type,
			bool needs_checksum, struct mu_arena *arena);

#endif
