/* muster import slurm --queue and --return: moving jobs, drains and reservations while both schedulers run. */
#ifndef CLI_MOVE_MOVE_H
#define CLI_MOVE_MOVE_H

#include "cli/move/commands.h"

enum { MOVE_MAX_JOB_ID = 67043328 }; /* the default of MaxJobId */

/* Fills in the default paths, and what Slurm shows of its configuration. */
int move_read_config(struct move *m, struct mu_err *err);
/* A FirstJobId for Muster that leaves each scheduler about half of the IDs above NEXT_ID. */
uint32_t move_first_job_id(uint32_t next_id);
/* Calls move_read_config, and checks that a move is safe. Changes nothing. */
int move_check(struct move *m, struct mu_err *err);
/* After move_check. Prints the report. */
int move_run(struct move *m, struct mu_err *err);

#endif
