/* exec/agent/self_check.h: whether this node can run jobs at all.
 *
 * After a run has failed for the spool, cgroups or a required plugin, the agent tries that itself, without a job. While it
 * fails, the agent registers with the fault, so that the node takes no jobs, and tries again every few seconds.
 * It also tries the spool and BasePath when it starts. Main thread only. */
#ifndef EXEC_AGENT_SELF_CHECK_H
#define EXEC_AGENT_SELF_CHECK_H

#include "exec/agent/runtime/agent.h"

/* Runs the checks that are due. True if the fault has changed, so that the node must register. */
bool self_check_turn(struct agent *a);

/* Makes the checks for that kind of failure due. */
void self_check_soon(enum mu_failure failure);

/* By exe_boot_usec; INT64_MAX: nothing is to be checked. */
int64_t self_check_due(void);

/* The fault to register with, or NULL. */
const char *self_check_fault(void);

#endif
