/* cli/submit/option_values.h: job options that have no field in the job's specification, or that depend on the
 * command or the cluster. Nothing here changes the process. */
#ifndef CLI_SUBMIT_OPTION_VALUES_H
#define CLI_SUBMIT_OPTION_VALUES_H

#include <signal.h>

#include "cli/args/option.h"
#include "cli/client/cli.h"
#include "cli/submit/environment.h"

/* Checks each value, and the options that exclude each other. Gives some values their standard spelling. */
int cli_check_option_values(struct cli *c, struct cli_args *args, struct mu_err *err);
/* Calls SET for the variables that pass options on to the job. */
void cli_export_options(unsigned command, const struct cli_args *args, cli_variable_fn set, void *arg);
/* Compares a new job's options with the cluster's configuration, which it asks for only if one of them needs it.
 * Warns of --core-spec and --thread-spec where they have no effect. Refuses an --acctg-freq that samples less often
 * than JobAcctGatherFrequency. */
int cli_check_against_config(struct cli *c, const Mu__JobSpec *spec, struct mu_err *err);

/* Parses the value of --ignore-signals. 0 or MU_EINVAL. */
int cli_ignored_signals(const char *list, struct mu_arena *arena, sigset_t *ret, struct mu_err *err);
/* Completes --distribution=plane with the size in SLURM_DIST_PLANESIZE. cli_check_option_values does this too. */
void cli_join_plane(struct cli_args *args, struct mu_arena *arena);

#endif
