/* exec/agent/munge_check.h: whether this host has the controllers' MUNGE key.
 *
 * An enrolled agent signs with the node's own key, so it registers whatever MUNGE key its host has. But the commands in
 * its jobs would be refused. A thread therefore tries MUNGE once, and after a refusal until it works. A host without
 * munged has no fault. Call these functions from the main thread. */
#ifndef EXEC_AGENT_MUNGE_CHECK_H
#define EXEC_AGENT_MUNGE_CHECK_H

#include "exec/agent/runtime/agent.h"

/* Starts the check; later calls do nothing. A must outlive the process's threads. */
void munge_check_start(const struct agent *a);

/* The fault to register with, or NULL. */
const char *munge_check_fault(void);

#endif
