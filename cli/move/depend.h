/* Dependencies during a move. Neither scheduler sees the other's jobs, so jobs that wait for each other move together. */
#ifndef CLI_MOVE_DEPEND_H
#define CLI_MOVE_DEPEND_H

#include "cli/move/queue.h"
#include "proto/value/depend.h"

/* The open items of SHOWN, a dependency as squeue prints it. MU_EDEPENDENCY if it can never be satisfied. */
int move_depend_parse(const char *shown, struct mu_arena *arena, struct mu_depends *ret, struct mu_err *err);
/* As --dependency takes it; "" without items. */
char *move_depend_print(const struct mu_depends *list, struct mu_arena *arena);

/* Links the jobs that wait for each other in Slurm, blocks those whose dependency cannot be carried, and puts the
 * others' into their submissions. */
int move_depend_plan(const struct move *m, struct queue *q, struct mu_err *err);
/* Cancels the copies of jobs that have ended in this cluster. Jobs that wait for them in Slurm first get the real outcome. */
int move_depend_settle(const struct move *m, struct mu_err *err);

#endif
