/* exec/agent/agent_dynamic.h: finds the definition of a node that is not simply a line of slurm.conf. */
#ifndef EXEC_AGENT_AGENT_DYNAMIC_H
#define EXEC_AGENT_AGENT_DYNAMIC_H

#include "exec/agent/runtime/agent.h"
#include "log/client/client.h"

/* Sets A->conf, given A->config. HOST is the host's short name, and CLIENT is open to the controllers. Blocks.
 *
 * -Z: the host's hardware and --conf, unless A->conf is already set. The node is added when the agent enrolls.
 * -F: a FUTURE node, which the controllers assign.
 * Otherwise: a node that scontrol has created.
 *
 * Returns MU_EINVAL for a bad --conf. Other errors may pass. */
int agent_dynamic_define(struct agent *a, const char *host, struct client *client, struct mu_err *err);

/* If no controller's name resolved at the start, the node has its host name in place of an address. This looks again,
 * briefly, and has A register with the result. Call it after each answer to a poll. */
void agent_dynamic_find_address(struct agent *a);

/* Whether the first registration should wait, because that search still runs. */
bool agent_dynamic_awaits_address(const struct agent *a);

/* Sets A's topology from the option --conf. Other keys without -Z are fatal. */
void agent_dynamic_read_topology(struct agent *a);

#endif
