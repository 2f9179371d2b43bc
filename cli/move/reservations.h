/* Copies the reservations of Slurm, on the same nodes. A copy follows its changes there, and is deleted with it. */
#ifndef CLI_MOVE_RESERVATIONS_H
#define CLI_MOVE_RESERVATIONS_H

#include "cli/move/commands.h"

/* Reports each one. One that the cluster refuses counts as a problem. */
int move_reservations(struct move *m, struct mu_err *err);

#endif
