/* cli/submit/spec_gpus.h: the options that count GPUs, or count CPUs, memory and tasks by GPUs. */
#ifndef CLI_SUBMIT_SPEC_GPUS_H
#define CLI_SUBMIT_SPEC_GPUS_H

#include "cli/args/option.h"
#include "cli/client/cli.h"
#include "proto/schema/spec.pb-c.h"

/* Adds --gpus, --gpus-per-task and --gpus-per-socket to SPEC, which has all other
 * options already. A count of zero requests nothing. 0, or MU_EINVAL with a sentence. */
int cli_spec_gpus(const struct cli_args *args, struct mu_arena *arena, Mu__JobSpec *spec, struct mu_err *err);

/* For a new job: checks that the counts agree, and sets the number of tasks where --gpus-per-task needs it. Prints
 * what is wrong, as Slurm does, and returns MU_EGRES for the caller to print. */
int cli_spec_job_gpus(const struct cli *c, Mu__JobSpec *spec, struct mu_err *err);

#endif
