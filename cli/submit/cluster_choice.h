/* cli/submit/cluster_choice.h: the cluster to which sbatch, salloc and srun submit a new job. */
#ifndef CLI_SUBMIT_CLUSTER_CHOICE_H
#define CLI_SUBMIT_CLUSTER_CHOICE_H

#include "cli/submit/het.h"

/* Selects the clusters that any component names with --clusters, and turns to the cluster if there is only one. */
int cli_select_candidates(struct cli *c, const struct cli_part *parts, size_t count, struct mu_err *err);

/* If several clusters are selected, turns to the one that expects JOB to start first. Ties go to this host's cluster,
 * and then to the first that was named. Prints the refusals, and returns false if all refuse. */
bool cli_choose_cluster(struct cli *c, const Mu__SubmitAsk *job);

#endif
