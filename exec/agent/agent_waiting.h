/* Steps whose srun waits for this node to finish its Prolog. They have a number already, so they can be
 * cancelled before they exist here. The list is kept in memory only. */
#ifndef EXEC_AGENT_AGENT_WAITING_H
#define EXEC_AGENT_AGENT_WAITING_H

#include "exec/agent/runtime/agent.h"

/* Called for each request to start this node's part of STEP. Returns false if STEP was cancelled while it waited. */
bool agent_waiting_may_start(struct agent_attempt *t, uint32_t step);

/* Cancels the waiting step that a new signal in ORDER ends, if there is one. */
void agent_waiting_follow(struct agent_attempt *t, const Mu__AttemptOrder *order);

#endif
