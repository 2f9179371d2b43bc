/* Carries Slurm's drains over, and keeps this cluster off the nodes that Slurm may still use. */
#ifndef CLI_MOVE_NODES_H
#define CLI_MOVE_NODES_H

#include "cli/move/commands.h"

/* Reports each change. */
int move_nodes(struct move *m, struct mu_err *err);

#endif
