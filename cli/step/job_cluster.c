/* cli/step/job_cluster.c: see job_cluster.h. */
#include "cli/step/job_cluster.h"

#include <stdlib.h>
#include <string.h>

#include "cli/client/clusters.h"
#include "cli/client/conf.h"
#include "cli/submit/cluster_choice.h"

/* salloc sets SLURM_WORKING_CLUSTER. A job that was submitted from its shell to a different cluster inherits the
 * variable, but not the same SLURM_CLUSTER_NAME. */
static const char *surrounding_cluster(const struct cli *c)
{
	const char *working = getenv("SLURM_WORKING_CLUSTER"), *name = getenv("SLURM_CLUSTER_NAME");

	if (working && name && strcspn(working, ":") == strlen(name) &&
	    strncmp(working, name, strlen(name)) == 0)
		return name;
	return c->conf.cluster;
}

static bool is_selected(const struct cli *c, const char *name)
{
	for (size_t i = 0; i < c->cluster_count; i++)
		if (strcasecmp(c->clusters[i], name) == 0)
			return true;
	return false;
}

static bool names_job(const struct cli *c, const struct cli_args *args)
{
	return c->command & (MU_SATTACH | MU_SSTAT) || cli_args_on_line(args, OPT_jobid) ||
	       cli_args_on_line(args, OPT_bcast_jobid);
}

int cli_select_job_cluster(struct cli *c, const struct cli_args *args, struct mu_err *err)
{
	const char *job = getenv("SLURM_JOB_ID"), *list = cli_args_value(args, OPT_clusters);

	if (c->cluster_count) /* The command that runs this one has chosen. */
		return 0;
	if (cli_conf_load(c, err))
		return err->code;
	if (!job || !*job)
		return cli_one_cluster(c, args, err);
	const char *cluster = surrounding_cluster(c);

	if (cli_args_on_line(args, OPT_clusters)) {
		if (cli_select_clusters(c, list, err))
			return err->code;
		if (!is_selected(c, cluster) && !names_job(c, args))
			return mu_fail(err, MU_EINVAL,
				       "--clusters=%.100s: job %.20s is on cluster %s; name a job with "
				       "--jobid, or run this outside the job",
				       list, job, cluster);
		if (!is_selected(c, cluster)) {
			unsetenv("SLURM_JOB_ID");
			unsetenv("SLURM_JOBID");
			return cli_reach_one(c, list, err);
		}
	}
	if (strcmp(cluster, c->conf.cluster) == 0)
		return 0;
	/* Not cli_reach: a step waits for controllers that are down. */
	return cli_select_clusters(c, cluster, err) ? err->code : cli_turn_to(c, cluster, err);
}

int srun_select_cluster(struct cli *c, const struct cli_args *args, struct mu_err *err)
{
	const char *job = cli_args_value(args, OPT_jobid);

	if (!cli_args_has(args, OPT_clusters) && !getenv("SLURM_WORKING_CLUSTER"))
		return 0;
	if (job && *job)
		return cli_select_job_cluster(c, args, err);
	return cli_select_candidates(c, &(struct cli_part){.args = *args}, 1, err);
}
