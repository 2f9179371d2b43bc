/* exec/agent/launch/agent_reboot.h: runs RebootProgram when the node's orders say so. */
#ifndef EXEC_AGENT_LAUNCH_AGENT_REBOOT_H
#define EXEC_AGENT_LAUNCH_AGENT_REBOOT_H

#include "exec/agent/runtime/agent.h"

/* Runs it at most once for each reboot, also across restarts of the agent. The program outlives the agent. */
void agent_reboot_apply(struct agent *a, const Mu__OrderSet *set);

#endif
