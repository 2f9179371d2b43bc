/* exec/agent/agent_caller.h: tells another node's PAM module whether an SSH connection comes from a job here. */
#ifndef EXEC_AGENT_AGENT_CALLER_H
#define EXEC_AGENT_AGENT_CALLER_H

#include "exec/agent/runtime/agent.h"

/* Answers the STREAM_CALLER request in C. */
void agent_caller_take(struct agent *a, struct agent_client *c);

#endif
