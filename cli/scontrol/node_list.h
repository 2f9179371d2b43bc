/* cli/scontrol/node_list.h: sends an update for a list of nodes. An event changes all its nodes or none, so after a
 * refusal the nodes that it does not concern are sent again. */
#ifndef CLI_SCONTROL_NODE_LIST_H
#define CLI_SCONTROL_NODE_LIST_H

#include "cli/scontrol/scontrol.h"

/* U may also name node sets and feature{NAME}. Prints each refusal after WHAT, and returns the exit code. */
int scontrol_send_to_nodes(struct scontrol *s, const Mu__NodeUpdate *u, const char *what);

#endif
