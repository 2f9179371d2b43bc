/* exec/agent/absent_holder.h: ends an allocation whose salloc or srun does not return after a restart of the agent.
 *
 * The holder may have died meanwhile, or be an srun of release 0.4.0 or earlier, which never reconnects. An allocation
 * that srun made ends with the step of that srun, and gets its result. Any other is cancelled once it has had no
 * step for the grace time, which runs only while a controller answers. */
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
/* Whether T must end now. If so, RET_CAUSE gets an enum mu_end_cause, and T's record the exit code. */
bool absent_holder_ends_job(struct agent_attempt *t, int64_t now_boot_usec, uint32_t *ret_cause);

#endif
