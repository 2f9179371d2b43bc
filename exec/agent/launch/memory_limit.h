/* exec/agent/launch/memory_limit.h: the limits of OverMemoryKill and VSizeFactor, which step daemons enforce. */
#ifndef EXEC_AGENT_LAUNCH_MEMORY_LIMIT_H
#define EXEC_AGENT_LAUNCH_MEMORY_LIMIT_H

#include "exec/agent/runtime/agent.h"

/* Queues the limits of S for its daemon, which has just been started; false if it has none. They last as long as the step. */
bool memory_limit_queue(const struct agent *a, const struct agent_attempt *t, struct agent_step *s,
			uint32_t site_sample_sec);

#endif
