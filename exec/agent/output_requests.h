/* exec/agent/output_requests.h: requests for a piece of a job's output (log/client/output_ticket.h).
 *
 * The agent only checks the ticket. It hands the connection to a process of its own (output_reader.h), so it never waits
 * for a user's file. A process that hangs keeps its place, and each user has only a few places. */
#ifndef EXEC_AGENT_OUTPUT_REQUESTS_H
#define EXEC_AGENT_OUTPUT_REQUESTS_H

#include "exec/agent/runtime/agent.h"

/* C->ask is a ticket. The caller drops C afterwards. */
void output_requests_take(const struct agent *a, struct agent_client *c);

/* Whether PID was one of those processes. */
bool output_requests_reaped(pid_t pid);

#endif
