/* exec/agent/agent_extern.h: the agent's side of a job's extern step (exec/common/extern_step.h). */
#ifndef EXEC_AGENT_AGENT_EXTERN_H
#define EXEC_AGENT_AGENT_EXTERN_H

#include "exec/agent/runtime/agent.h"

/* Tells the PAM module where the node's spool is. */
void agent_extern_publish(const struct agent *a);

/* Creates T's extern step if PrologFlags asks for one and T's cgroup exists. Logs a failure. */
void agent_extern_open(struct agent *a, struct agent_attempt *t);
/* Before T's cgroup is removed: admits no further logins and records the step's usage. Can be repeated. */
void agent_extern_close(const struct agent *a, struct agent_attempt *t);

/* The step's processes and usage for sstat and scontrol listpids, in ARENA. NULL while it has no process. */
Mu__StepUsage *agent_extern_usage(const struct agent *a, const struct agent_attempt *t,
				  struct mu_arena *arena);

#endif
