/* exec/agent/watchdog/watchdog.h: muster-watchdog, which freezes the node's runs when its lease expires
 * (proto/value/freeze_rule.h).
 *
 * The agent starts it for the first run that could be requeued, and it outlives the agent for as long as such a run has
 * processes. It finds the runs in the spool, so it needs nothing of their step daemons. It never thaws them. */
#ifndef EXEC_AGENT_WATCHDOG_WATCHDOG_H
#define EXEC_AGENT_WATCHDOG_WATCHDOG_H

#include <stdbool.h>

#include "exec/common/shepherd.pb-c.h"

#define WATCHDOG_OPTION "watchdog"

/* The arguments after that option. */
enum { WATCHDOG_LEASE_FILE, WATCHDOG_SPOOL, WATCHDOG_NODE, WATCHDOG_WORDS };

/* Whether the run could get a successor while it still has processes here. */
bool watchdog_guards(const Mu__AttemptRecord *record);

/* Returns the exit code. */
int watchdog_run(char **words, int count);

#endif
