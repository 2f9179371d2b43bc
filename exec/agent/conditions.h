/* exec/agent/conditions.h: joins the conditions of this node's GPUs (gpu_health.h) and links (link_watch.h). */
#ifndef EXEC_AGENT_CONDITIONS_H
#define EXEC_AGENT_CONDITIONS_H

#include "exec/agent/runtime/agent.h"

/* Makes the node register if they have changed. */
void conditions_review(struct agent *a);
/* Puts them into REGISTRATION, from ARENA. */
void conditions_describe(const struct agent *a, struct mu_arena *arena, Mu__NodeRegistered *registration);

#endif
