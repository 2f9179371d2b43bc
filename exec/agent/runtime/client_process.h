/* exec/agent/runtime/client_process.h: serves a client in another process, which may wait for a user's files. */
#ifndef EXEC_AGENT_RUNTIME_CLIENT_PROCESS_H
#define EXEC_AGENT_RUNTIME_CLIENT_PROCESS_H

#include <sys/types.h>

#include "proto/schema/pb.h"

/* Starts the agent's own program with OPTION, ORDER as its standard input and CONNECTION as its standard output.
 * The agent's loop reaps it. Returns 0 or a negated errno value. */
int client_process_start(const char *option, const ProtobufCMessage *order, int connection, pid_t *ret_pid);

#endif
