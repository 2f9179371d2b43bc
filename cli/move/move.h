/* muster import slurm --queue and --return: moving jobs, drains and reservations while both schedulers run. */
#ifndef CLI_MOVE_MOVE_H
#define CLI_MOVE_MOVE_H

#include "cli/move/commands.h"

/* Fills in the default paths, and checks that a move is safe. Changes nothing. */
int move_check(struct move *m, struct mu_err *err);
/* After move_check. Prints the report. */
int move_run(struct move *m, struct mu_err *err);

#endif
