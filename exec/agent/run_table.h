/* exec/agent/run_table.h: adds runs to the agent's list and its spool, and removes them. Main thread only. */
#ifndef EXEC_AGENT_RUN_TABLE_H
#define EXEC_AGENT_RUN_TABLE_H

#include "exec/agent/runtime/agent.h"

/* Adds the run of RECORD, which lies in ARENA. The run takes the arena over. */
struct agent_attempt *run_table_add(struct agent *a, Mu__AttemptRecord *record, struct mu_arena arena);
/* Adds a run for ORDER, of log position POS, and stores its record. Unless END_CAUSE is END_NONE, nothing of it will
 * start. NULL if the node has too many runs. */
struct agent_attempt *run_table_accept(struct agent *a, const Mu__AttemptOrder *order, uint64_t pos,
				       uint32_t end_cause);
/* Frees T, which has ended, and its spool directory. */
void run_table_forget(struct agent *a, struct agent_attempt *t);

/* Frees the steps of T whose ends the controllers have. */
void run_table_prune_steps(struct agent_attempt *t);
/* Whether a run that began since the last boot has not ended. */
bool run_table_has_running(const struct agent *a);

#endif
