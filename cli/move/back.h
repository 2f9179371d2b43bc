/* Returns the pending jobs to Slurm. */
#ifndef CLI_MOVE_BACK_H
#define CLI_MOVE_BACK_H

#include "cli/move/commands.h"

/* Reports each job. After an error no job can start in both schedulers, and another call continues. */
int move_back(struct move *m, struct mu_err *err);
/* Gives the copies in Slurm back to their owners, held, without asking this cluster what has become of the jobs. */
int move_back_without_muster(struct move *m, struct mu_err *err);

#endif
