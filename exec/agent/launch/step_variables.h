/* exec/agent/launch/step_variables.h: the variables by which a job passes its options on to its steps, where a script has
 * changed them. srun cannot tell that, because it does not know the job's request. */
#ifndef EXEC_AGENT_LAUNCH_STEP_VARIABLES_H
#define EXEC_AGENT_LAUNCH_STEP_VARIABLES_H

#include "proto/base/arena.h"
#include "proto/schema/orders.pb-c.h"
#include "proto/schema/wire.pb-c.h"

/* A copy of ASK in ARENA, in which such variables have become the step's own options. */
const Mu__StepAsk *step_variables_apply(const Mu__StepAsk *ask, const Mu__AttemptOrder *job,
					struct mu_arena *arena);

#endif
