/* exec/agent/broadcast_requests.h: passes each broadcast to a process of exec/broadcast/receiver.h. Main thread only. */
#ifndef EXEC_AGENT_BROADCAST_REQUESTS_H
#define EXEC_AGENT_BROADCAST_REQUESTS_H

#include "exec/agent/runtime/agent.h"

/* Hands over or refuses C, which has the rights of T's owner. */
void broadcast_requests_take(struct agent *a, const struct agent_attempt *t, struct agent_client *c,
			     Mu__BroadcastAsk *ask);
/* Whether PID, which has exited, was a receiver. */
bool broadcast_requests_reaped(pid_t pid);

#endif
