/* exec/agent/agent_recover.h: interface of agent_recover.c. */
#ifndef EXEC_AGENT_AGENT_RECOVER_H
#define EXEC_AGENT_AGENT_RECOVER_H

#include "exec/agent/runtime/agent.h"

void agent_steps_prune(struct agent_attempt *t); /* drops steps that are over and told */

void agent_recover(struct agent *a);
/* Kills the cgroups that an earlier agent left without a record. SPARE_ORDERED leaves those that the ledger lists to
 * agent_attempt_lost, which reports the loss first. */
void agent_strays_end(struct agent *a, bool spare_ordered);

#endif
