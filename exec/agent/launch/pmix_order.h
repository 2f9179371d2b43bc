/* exec/agent/launch/pmix_order.h: what a step's PMIx server gets from its node. */
#ifndef EXEC_AGENT_LAUNCH_PMIX_ORDER_H
#define EXEC_AGENT_LAUNCH_PMIX_ORDER_H

#include "exec/agent/runtime/agent.h"

/* If STEP uses PMIx, adds its directories and the agent's PMIX_ variables. */
void pmix_order_fill(const struct agent *a, Mu__StepOrder *step, struct mu_arena *arena);

#endif
