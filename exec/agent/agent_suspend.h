/* exec/agent/agent_suspend.h: interface of agent_suspend.c. */
#ifndef EXEC_AGENT_AGENT_SUSPEND_H
#define EXEC_AGENT_AGENT_SUSPEND_H

#include "exec/agent/runtime/agent.h"

/* Suspends or resumes T, if its order has changed in that respect. */
void agent_suspend_follow(struct agent *a, struct agent_attempt *t);
/* Stops the processes of T where it is suspended: again after they were launched, or found. */
void agent_suspend_apply(struct agent *a, struct agent_attempt *t);
void agent_suspend_over(struct agent *a,
			struct agent_attempt *t); /* it ends: its processes must hear of it */

#endif
