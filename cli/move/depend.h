/* Dependencies during a move. Neither scheduler sees the other's jobs. */
#ifndef CLI_MOVE_DEPEND_H
#define CLI_MOVE_DEPEND_H

#include "cli/move/queue.h"
#include "proto/value/depend.h"

/* The open items of SHOWN, a dependency as squeue prints it. MU_EDEPENDENCY if it can never be satisfied. */
int move_depend_parse(const char *shown, struct mu_arena *arena, struct mu_depends *ret, struct mu_err *err);
/* As --dependency takes it; "" without items. */
char *move_depend_print(const struct mu_depends *list, struct mu_arena *arena);

/* Puts the dependencies of the jobs of Q into their submissions, and blocks the jobs whose dependency cannot be carried. */
int move_depend_plan(const struct move *m, struct queue *q, struct mu_err *err);

#endif
