/* Records which nodes Slurm manages, and hands over those whose agents have taken slurmd's place. */
#ifndef CLI_MOVE_NODES_H
#define CLI_MOVE_NODES_H

#include "cli/move/commands.h"

/* Reports each change. A sandbox gets only Slurm's drains. */
int move_nodes(struct move *m, struct mu_err *err);

#endif
