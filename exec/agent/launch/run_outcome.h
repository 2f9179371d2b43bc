/* exec/agent/launch/run_outcome.h: what the controller says about the fate of a run, for its epilog, mails and output. */
#ifndef EXEC_AGENT_LAUNCH_RUN_OUTCOME_H
#define EXEC_AGENT_LAUNCH_RUN_OUTCOME_H

#include "exec/agent/runtime/agent.h"

/* Copies that from ORDER into the record of T, which is not saved. Tells the job once that it is being reclaimed. */
void run_outcome_follow(struct agent_attempt *t, const Mu__AttemptOrder *order);

#endif
