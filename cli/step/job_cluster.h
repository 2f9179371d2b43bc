/* cli/step/job_cluster.h: the cluster of the existing job on which srun, sbcast, sattach and sstat act. */
#ifndef CLI_STEP_JOB_CLUSTER_H
#define CLI_STEP_JOB_CLUSTER_H

#include "cli/args/option.h"
#include "cli/client/cli.h"

/* Loads the configuration and turns to that cluster. Inside a job it is the job's own, unless the command line names
 * both another cluster and a job; the surrounding job's ID is then removed from the environment. */
int cli_select_job_cluster(struct cli *c, const struct cli_args *args, struct mu_err *err);

/* The same if srun has a job; otherwise it selects the candidates for a new one. */
int srun_select_cluster(struct cli *c, const struct cli_args *args, struct mu_err *err);

#endif
