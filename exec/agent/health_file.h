/* exec/agent/health_file.h: the spool files in which the agent keeps the health of its devices. They are never synced. */
#ifndef EXEC_AGENT_HEALTH_FILE_H
#define EXEC_AGENT_HEALTH_FILE_H

#include "exec/agent/runtime/agent.h"

/* The message in the file NAME, in ARENA. TYPE has a required field boot_id. NULL if the file is missing, or is damaged, which
 * is logged. */
const void *health_file_load(const struct agent *a, const char *name, const ProtobufCMessageDescriptor *type,
			     struct mu_arena *arena, bool *ret_is_of_this_boot);

/* Writes MESSAGE unless it equals SAVED, which it then becomes. An error is logged, and the next change tries again. */
void health_file_save(const struct agent *a, const char *name, const ProtobufCMessage *message,
		      struct mu_buf *saved);

#endif
