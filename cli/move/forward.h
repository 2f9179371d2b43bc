/* Moves Slurm's pending jobs to this cluster. */
#ifndef CLI_MOVE_FORWARD_H
#define CLI_MOVE_FORWARD_H

#include "cli/move/queue.h"

/* Reports each job. After an error no job can start in both schedulers, and another call continues. */
int move_forward(struct move *m, struct mu_err *err);
/* Makes sure that J, a copy, does not start in Slurm. Counts a problem if it has. */
int move_guard_copy(struct move *m, struct queue_job *j, struct mu_err *err);

#endif
