/* exec/agent/runtime/client_handshake.h: what a TCP client sends before its request: the handshake of
 * log/net/stream_secure.h. */
#ifndef EXEC_AGENT_RUNTIME_CLIENT_HANDSHAKE_H
#define EXEC_AGENT_RUNTIME_CLIENT_HANDSHAKE_H

#include "exec/agent/runtime/agent.h"

/* Takes a frame of kind STREAM_SECURE. Returns false if the connection is to be closed. */
bool agent_handshake_take(struct agent *a, struct agent_client *c, const struct stream_frame *f);

#endif
