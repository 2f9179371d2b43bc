/* exec/agent/spool_wait.h: a new step waits while the spool has no room for its files.
 *
 * Its failure would end a job that is otherwise unharmed. After SlurmdTimeout the step is tried all the same.
 * A step from outside a batch job does not wait, because the job outlives its failure. */
#ifndef EXEC_AGENT_SPOOL_WAIT_H
#define EXEC_AGENT_SPOOL_WAIT_H

#include "exec/agent/runtime/agent.h"

/* Returns true after telling C, which asks for a step of T, to try again. */
bool spool_wait_defers_step(struct agent *a, struct agent_attempt *t, struct agent_client *c,
			    const Mu__StepAsk *ask);

#endif
