/* exec/agent/agent_recover.h: interface of agent_recover.c. */
#ifndef EXEC_AGENT_AGENT_RECOVER_H
#define EXEC_AGENT_AGENT_RECOVER_H

#include "exec/agent/runtime/agent.h"

/* Whether NAME is job_ID_ATTEMPT exactly: the spool may hold other directories, such as job_scripts. */
bool agent_parse_run_name(const char *name, Mu__AttemptOrder *ret);
/* Loads the runs in the spool. Their state machines go on in the first turn of the loop. */
void agent_recover(struct agent *a);
/* Kills the cgroups that an earlier agent left without a record. SPARE_ORDERED leaves those that the ledger lists to
 * run_orders_end_lost, which reports the loss first. */
void agent_strays_end(struct agent *a, bool spare_ordered);

#endif
