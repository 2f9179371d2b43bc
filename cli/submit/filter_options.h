/* cli/submit/filter_options.h: job options by their long names, in the forms in which Slurm shows them to a filter. */
#ifndef CLI_SUBMIT_FILTER_OPTIONS_H
#define CLI_SUBMIT_FILTER_OPTIONS_H

#include "cli/args/option.h"
#include "cli/client/cli.h"

/* The option of COMMAND with this name, else that of another submitting command, else NULL. */
const struct mu_option *cli_filter_option_named(unsigned command, const char *name);
/* The strongest of OPTION and the option that shares its value, such as --requeue and --no-requeue; or NULL. */
const struct cli_given *cli_filter_option_given(const struct cli_args *args, const struct mu_option *option);
/* In C's arena. An option that is not given has NULL or one of Slurm's texts for that, such as "unset" or "-2". */
const char *cli_filter_option_get(struct cli *c, const struct cli_args *args, const struct mu_option *option);
/* Adds the option as if it ended the command line. A name that the command does not have is ignored, and so is an
 * invalid time or size, with a message. */
void cli_filter_option_set(struct cli *c, struct cli_args *args, const char *name, const char *value);

#endif
