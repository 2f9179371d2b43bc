/* exec/agent/agent_cluster.h: interface of agent_cluster.c. */
#ifndef EXEC_AGENT_AGENT_CLUSTER_H
#define EXEC_AGENT_AGENT_CLUSTER_H

#include "exec/agent/runtime/agent.h"

void agent_cluster_turn(struct agent *a);   /* takes answers, asks what is due */
int64_t agent_cluster_due(struct agent *a); /* boot clock moment of the next thing to ask */

void agent_config_follow(struct agent *a,
			 const Mu__Config *config); /* what may change while the agent runs */

#endif
