/* The dependency expressions of bsub -w. */
#ifndef CLI_WRAPPERS_LSF_DEPENDENCY_H
#define CLI_WRAPPERS_LSF_DEPENDENCY_H

#include "cli/client/cli.h"

/* Appends EXPRESSION, which is changed, to OUT as a value for sbatch --dependency. Asks the controller if it has
 * job names. */
int lsf_dependency(struct cli *c, char *expression, struct mu_buf *out, struct mu_err *err);

#endif
