/* Runs a site's job_submit.lua on the imported jobs, in a trial cluster, and lists its errors.
 *
 * Slurm accepts a job for which the script fails, and Muster refuses it. An export has neither the #SBATCH lines nor the
 * values from before the filter, so each job is tried twice: with its command line, and with its recorded values.
 * Both can differ from the real request, so a refusal by the script is not reported. */
#ifndef CLI_IMPORT_FILTER_TRIAL_H
#define CLI_IMPORT_FILTER_TRIAL_H

#include "cli/import/sandbox.h"
#include "cli/import/spool.h"

/* CONFIG was read from CONF_PATH, beside which the script is. Prints the result, also if the script cannot be tried.
 * Does nothing if CONFIG names no script. Takes up to two minutes. */
void filter_trial_run(struct cli *c, const struct sandbox *sandbox, const char *conf_path,
		      const Mu__Config *config, struct spool *jobs);

#endif
