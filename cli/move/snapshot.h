/* Copies Slurm's present queue, drains, reservations and licenses into a new sandbox, with five calls that only read. */
#ifndef CLI_MOVE_SNAPSHOT_H
#define CLI_MOVE_SNAPSHOT_H

#include "cli/move/commands.h"

/* Reports the jobs that the sandbox does not take. */
int move_snapshot(struct move *m, struct mu_err *err);

#endif
