/* cli/step/srun_inherit.h: what a step takes from the process that calls srun: its variables and its terminal. */
#ifndef CLI_STEP_SRUN_INHERIT_H
#define CLI_STEP_SRUN_INHERIT_H

#include "cli/args/option.h"
#include "cli/client/cli.h"

/* Appends NAME=VALUE NUL ... to OUT, as the --export of ARGS asks. */
int srun_inherit_environment(struct cli *c, const struct cli_args *args, struct mu_buf *out,
			     struct mu_err *err);
/* Removes --pty from ARGS, with a message, if standard input is not a terminal. */
void srun_inherit_terminal(struct cli *c, struct cli_args *args);

#endif
