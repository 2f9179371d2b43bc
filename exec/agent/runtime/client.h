/* exec/agent/runtime/client.h: interface of client.c. */
#ifndef EXEC_AGENT_RUNTIME_CLIENT_H
#define EXEC_AGENT_RUNTIME_CLIENT_H

#include "exec/agent/runtime/agent.h"

/* Sends as much of C's output as its socket takes; the agent's loop sends the rest. Never blocks. */
void agent_client_flush(struct agent_client *c);
/* Queues a message of any size. */
void agent_queue(struct agent_client *c, uint8_t kind, const ProtobufCMessage *m);
/* Queues it, and flushes. */
void agent_send(struct agent_client *c, uint8_t kind, const ProtobufCMessage *m);

/* The attempt that a request of C is about, when C may ask; else NULL, and it is refused. */
struct agent_attempt *agent_step_admit(struct agent *a, struct agent_client *c, uint32_t job, bool to_start);

/* The last answer to a client. */
void agent_refuse(struct agent_client *c, int code, bool busy, const char *text);

/* A step daemon has taken over C's connection, with its unsent output. Nothing more is sent from here. */
void agent_client_handed_over(struct agent_client *c);
/* Whether C is the owner of T or root on this host, or has the job's key. */
bool agent_client_is_owner(const struct agent_client *c, const struct agent_attempt *t);

#endif
