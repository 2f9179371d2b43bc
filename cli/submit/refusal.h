/* cli/submit/refusal.h: how sbatch, salloc and srun report failures, in the lines and exit codes that scripts
 * know from Slurm. */
#ifndef CLI_SUBMIT_REFUSAL_H
#define CLI_SUBMIT_REFUSAL_H

#include "cli/client/cli.h"

/* The exit code for a failure of the command itself: $SLURM_EXIT_ERROR, or 1. */
int cli_error_exit_code(void);
/* The exit code when --immediate gives up: $SLURM_EXIT_IMMEDIATE, or 1. */
int cli_immediate_exit_code(void);
/* Prints ERR, a fault in the options or the script. Returns the exit code. */
int cli_report_bad_options(const struct cli *c, const struct mu_err *err);
/* Prints why the job SPEC was refused with CODE. TEXT, which may be NULL, has the details. Returns the exit code. */
int cli_report_refusal(struct cli *c, const Mu__JobSpec *spec, int code, const char *text, bool test_only);
/* What a job that must wait for REASON is told before "queued and waiting". NULL for nothing. */
const char *cli_wait_reason_text(uint32_t reason);

#endif
