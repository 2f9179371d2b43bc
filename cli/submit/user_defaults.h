/* cli/submit/user_defaults.h: the file ~/.slurm/defaults of CliFilterPlugins=user_defaults. */
#ifndef CLI_SUBMIT_USER_DEFAULTS_H
#define CLI_SUBMIT_USER_DEFAULTS_H

#include "cli/args/option.h"
#include "cli/client/cli.h"

/* Adds the lines that are meant for COMMAND and CLUSTER to DEFAULTS. The file need not exist. */
int cli_user_defaults_read(struct cli *c, const char *command, const char *cluster, struct cli_args *defaults,
			   struct mu_err *err);

#endif
