/* exec/agent/absent_holder.h: gathers the facts for RUN_HOLDER_ABSENT of exec/run/machine.h.
 *
 * After a restart of the agent, the holder may have died, and then never reconnects. */
#ifndef EXEC_AGENT_ABSENT_HOLDER_H
#define EXEC_AGENT_ABSENT_HOLDER_H

#include "exec/agent/runtime/agent.h"

/* How long a holder has to reconnect. */
int64_t absent_holder_grace_usec(const struct agent *a);
/* Begins to wait for the holder of T, which was recovered from the spool, if it had one. */
void absent_holder_expect(const struct agent *a, struct agent_attempt *t);
/* If the step of the srun that made the allocation has ended, saves its result. Call it before steps are dropped. */
void absent_holder_note_result(struct agent_attempt *t);
/* If srun made the allocation, and the cluster has ended it, gives ENDED the exit status of that srun's step. */
void absent_holder_describe_end(struct agent_attempt *t, Mu__AttemptEnded *ended);

#endif
