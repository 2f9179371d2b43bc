/* exec/agent/launch/agent_x11.h: X11 forwarding on a node.
 *
 * The agent reserves a display and hands the client's connection to muster-x11, which runs as the job's user in
 * the extern step. The tunnel therefore survives a restart of the agent and ends with the job. */
#ifndef EXEC_AGENT_LAUNCH_AGENT_X11_H
#define EXEC_AGENT_LAUNCH_AGENT_X11_H

#include "exec/agent/runtime/agent.h"

/* Answers the STREAM_X11 request in C, or has muster-x11 answer it. */
void agent_x11_take(struct agent *a, struct agent_client *c);

/* Sets DISPLAY and XAUTHORITY in ORDER if T has a tunnel on this node. */
void agent_x11_environment(const struct agent_attempt *t, Mu__StepOrder *order, struct mu_arena *arena);

/* Removes the temporary authority file of T's last tunnel. Can be repeated. */
void agent_x11_clean(const struct agent_attempt *t);

#endif
