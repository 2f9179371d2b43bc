/* exec/agent/launch/memory_limit.h: the limits of OverMemoryKill and VSizeFactor, which step daemons enforce. */
#ifndef EXEC_AGENT_LAUNCH_MEMORY_LIMIT_H
#define EXEC_AGENT_LAUNCH_MEMORY_LIMIT_H

#include "exec/agent/runtime/agent.h"

/* Tells the daemon of S, which has just been started, its limits, if it has any. They last as long as the step. */
void memory_limit_send(const struct agent *a, const struct agent_attempt *t, struct agent_step *s);

#endif
