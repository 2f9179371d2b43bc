/* The final switch: moves all of Slurm's pending jobs to this cluster, or none. */
#ifndef CLI_MOVE_FORWARD_H
#define CLI_MOVE_FORWARD_H

#include "cli/move/commands.h"

/* Unless there are problems, stops Slurm's controller and saves its jobs; see saved.h. Reports each job that cannot move. */
int move_forward(struct move *m, struct mu_err *err);

#endif
