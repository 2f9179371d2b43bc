/* exec/agent/agent_resize.h: interface of agent_resize.c. */
#ifndef EXEC_AGENT_AGENT_RESIZE_H
#define EXEC_AGENT_AGENT_RESIZE_H

#include "exec/agent/runtime/agent.h"

/* The order of T now has fewer nodes than it had BEFORE. */
void agent_resize_follow(struct agent *a, struct agent_attempt *t, const Mu__AttemptOrder *before);

#endif
