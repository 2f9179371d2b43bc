/* cli/submit/spank.h: SPANK plugins in srun, sbatch, salloc and scrontab. Without plugins, these functions do nothing. */
#ifndef CLI_SUBMIT_SPANK_H
#define CLI_SUBMIT_SPANK_H

#include "cli/args/option.h"
#include "cli/client/cli.h"

/* Before the command reads ARGV: loads the plugins, calls init and sets c->plugin_options. False after an error,
 * which has been printed. */
bool cli_spank_begin(struct cli *c, int argc, char **argv);
void cli_spank_end(struct cli *c);

/* Passes the options of one job component to the plugins, calls init_post_opt, and sets args->plugins.env. */
int cli_spank_take_options(struct cli_args *args, struct mu_err *err);

/* Exports the job's options and job-control variables, for the sruns that salloc's command starts. */
void cli_spank_export(const struct cli_args *args);

#endif
