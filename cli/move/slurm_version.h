/* The release of the Slurm that an import reads. The text that its commands print differs between releases, so only
 * those are accepted whose manuals have been compared. fields.def has the differences of squeue. */
#ifndef CLI_MOVE_SLURM_VERSION_H
#define CLI_MOVE_SLURM_VERSION_H

#include "cli/move/commands.h"

/* The first release with a feature. A release is a number: 2405 is 24.05. */
enum {
	SLURM_SHOWS_LAST_CONSUMED = 2302, /* sacctmgr show resource */
	SLURM_HAS_ASSOCIATION_COMMENTS = 2302,
	SLURM_HAS_ACCOUNT_FLAGS = 2405,
	SLURM_KEEPS_FILE_PATTERNS =
	    2405, /* squeue does not replace the patterns in the names of output files */
	SLURM_ENDS_VARIABLES_PLAINLY = 2411 /* sacct --env-vars prints no empty line after them */
};

/* Sets m->slurm_version and m->slurm_notices, and gives the output of scontrol show config. MU_EINVAL if the commands
 * or the controller are of a release that has not been compared; a return gets only a warning. Blocks. */
int slurm_version_read(struct move *m, char **ret_config, struct mu_err *err);

#endif
