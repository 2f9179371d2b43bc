/* cli/submit/cluster_choice.c: see cluster_choice.h. */
#include "cli/submit/cluster_choice.h"

#include <string.h>
#include <unistd.h>

#include "cli/client/ask.h"
#include "cli/client/clusters.h"
#include "cli/client/message.h"
#include "cli/client/people.h"
#include "proto/base/min_max.h"

/* A start within this time counts as immediate, since the clusters' clocks differ. */
enum { IMMEDIATE_USEC = 2000000 };

int cli_select_candidates(struct cli *c, const struct cli_part *parts, size_t count, struct mu_err *err)
{
	const struct cli_given *strongest = NULL;

	for (size_t i = 0; i < count; i++) {
		const struct cli_given *given = cli_args_last(&parts[i].args, OPT_clusters);

		if (given && (!strongest || given->level >= strongest->level))
			strongest = given;
	}
	if (!strongest)
		return 0;
	if (cli_select_clusters(c, strongest->value, err)) {
		if (!c->cluster_count)
			return err->code;
		cli_error(c, "%s", err->text);
	}
	if (c->cluster_count == 1)
		return cli_reach(c, c->clusters[0], err);
	if (cli_args_has(&parts[0].args, OPT_token))
		return mu_fail(err, MU_EINVAL,
			       "--token cannot be used with --clusters=%.100s, since a retry could choose "
			       "another cluster; name one",
			       strongest->value);
	if (cli_args_has(&parts[0].args, OPT_dependency))
		cli_warning(
		    c, "--dependency refers to the jobs of whichever cluster is chosen; name one cluster");
	return 0;
}

/* Asks as --test-only does. The submit filter sees each component with the job's script. */
static int ask_component_start(struct cli *c, const Mu__SubmitAsk *job, Mu__JobSpec spec, int64_t *ret_usec,
			       struct mu_err *err)
{
	Mu__Request request = MU__REQUEST__INIT;
	Mu__SubmitAsk ask = MU__SUBMIT_ASK__INIT;
	Mu__Reply *reply = NULL;
	bool was_quiet = c->quiet;

	spec.has_batch = spec.batch = job->n_blob > 0;
	spec.has_script_hash = spec.has_env_hash = spec.batch;
	spec.script_hash = job->spec->script_hash;
	spec.env_hash = job->spec->env_hash;
	ask.spec = &spec;
	ask.blob = job->blob;
	ask.n_blob = job->n_blob;
	ask.has_test_only = ask.test_only = true;
	request.ask_case = MU__REQUEST__ASK_SUBMIT;
	request.submit = &ask;
	c->quiet = true; /* A filter that accepts the job repeats its messages at the submission. */
	int rc = cli_ask_done(c, &request, &reply, err);

	c->quiet = was_quiet;
	if (!rc)
		*ret_usec = reply->start_usec;
	return rc;
}

/* The start of the last component on CLUSTER, or 0 if all can start now. */
static int ask_start(struct cli *c, const char *cluster, const Mu__SubmitAsk *job, int64_t *ret_usec,
		     struct mu_err *err)
{
	int64_t latest_usec = 0;

	if (cli_reach(c, cluster, err))
		return err->code;
	for (size_t i = 0; i <= job->n_component; i++) {
		int64_t start_usec = 0;

		if (ask_component_start(c, job, i ? *job->component[i - 1] : *job->spec, &start_usec, err))
			return mu_wrap(err, "Problem with submit to cluster %s", c->conf.cluster);
		latest_usec = MU_MAX(latest_usec, start_usec);
	}
	*ret_usec = latest_usec <= cli_now_usec() + IMMEDIATE_USEC ? 0 : latest_usec;
	return 0;
}

static void put_home_first(struct cli *c)
{
	for (size_t i = c->cluster_count - 1; i > 0; i--) {
		char *name = c->clusters[i];

		if (strcasecmp(name, cli_home_conf(c)->cluster) == 0) {
			c->clusters[i] = c->clusters[i - 1];
			c->clusters[i - 1] = name;
		}
	}
}

bool cli_choose_cluster(struct cli *c, const Mu__SubmitAsk *job)
{
	struct mu_err err = {0};
	int64_t best_usec = 0;
	char *best = NULL;

	if (c->cluster_count < 2)
		return true;
	put_home_first(c);
	for (size_t i = 0; i < c->cluster_count; i++) {
		char *name = c->clusters[i];
		int64_t start_usec = INT64_MAX;
		/* Nothing is earlier than now, so the remaining names are only checked for mistakes. */
		bool is_decided = best && best_usec == 0;

		if (is_decided ? cli_turn_to(c, name, &err) : ask_start(c, name, job, &start_usec, &err)) {
			cli_error(c, "%s", err.text);
		} else if (!best || start_usec < best_usec) {
			best = name;
			best_usec = start_usec;
		}
	}
	if (!best || cli_turn_to(c, best, &err)) {
		cli_error(c, "%s", best ? err.text : "Can't run on any of the specified clusters");
		return false;
	}
	/* Only the line of a submitted batch job names the cluster, and tools parse the other lines. */
	bool is_named_later = c->command == MU_SBATCH && !job->test_only;

	if (!is_named_later && (c->verbose || isatty(STDERR_FILENO)))
		cli_say(c, "Cluster %s has the earliest start", c->conf.cluster);
	c->clusters[0] = best;
	c->cluster_count = 1;
	return true;
}
