/* The environment of a job in Slurm, from sacct --env-vars. */
#ifndef CLI_MOVE_ENVIRONMENT_H
#define CLI_MOVE_ENVIRONMENT_H

#include "cli/move/commands.h"

/* Appends the variables in TEXT, sacct's output, to OUT, each ended by a NUL byte. TEXT is overwritten. PATH is made to
 * find this cluster's commands. 0, or MU_EINVAL with the reason why the job cannot move. */
int move_environment_parse(const struct move *m, char *text, struct mu_buf *out, struct mu_err *err);
/* Appends such a LIST to OUT, without what would lead a job of Slurm to this cluster. */
void move_environment_for_slurm(const struct mu_buf *list, struct mu_buf *out);
/* The value of NAME in such a list, or NULL. */
const char *move_environment_get(const struct mu_buf *list, const char *name);

#endif
