/* cli/doctor/remote.h: muster doctor --nodes, which has each node's agent run the checks of its host. See
 * log/ctld/rpc/node_checks.h. */
#ifndef CLI_DOCTOR_REMOTE_H
#define CLI_DOCTOR_REMOTE_H

#include "cli/doctor/context.h"

/* Adds the warnings and faults of the nodes in LIST, or with NULL of all nodes. Blocks for up to a minute. */
void doctor_check_remote_nodes(struct doctor *d, const char *list);

#endif
