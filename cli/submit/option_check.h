/* cli/submit/option_check.h: checks a command's job options, and does what they ask of its process. */
#ifndef CLI_SUBMIT_OPTION_CHECK_H
#define CLI_SUBMIT_OPTION_CHECK_H

#include "cli/args/option.h"
#include "cli/client/cli.h"

struct cli_part;

/* Does what ARGS ask of the submitting process, before its first request: checks each value, the options that exclude
 * each other; takes on --uid and --gid; and sets the variables that pass options on to the job. */
int cli_prepare_job_options(struct cli *c, struct cli_args *args, struct mu_err *err);
/* The same for the first of a job's COUNT components. The options of the others are only checked. */
int cli_prepare_parts(struct cli *c, struct cli_part *parts, size_t count, struct mu_err *err);
/* Whether --slurmd-debug applies. Tells a user who may not use it. */
bool cli_wants_node_debug(struct cli *c, const struct cli_args *args);

/* Only checks the options of the components after the first. */
int cli_check_later_parts(struct cli *c, struct cli_part *parts, size_t count, struct mu_err *err);

/* A cli_variable_fn for this process's environment. */
void cli_setenv(void *unused, const char *name, const char *value);
/* Tells a new job where the command was called, whatever --chdir says and a surrounding job had. */
void cli_export_submit_dir(void);

#endif
