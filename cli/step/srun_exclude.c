/* cli/step/srun_exclude.c: see srun_exclude.h. */
#include "cli/step/srun_exclude.h"

#include <stdlib.h>
#include <string.h>

#include "cli/client/ask.h"
#include "cli/client/query.h"
#include "proto/base/map.h"
#include "proto/config/node_features.h"
#include "proto/value/hostlist.h"

enum { JOB_NODES_MAX = 1 << 20 };

/* Adds the nodes of the job in which srun runs, which need no request to be known. */
static void add_surrounding_nodes(struct srun *s, struct mu_map *known)
{
	const char *list = getenv("SLURM_JOB_NODELIST");
	char **names = NULL;
	size_t count = 0;

	if (!list || mu_hostlist_expand(list, JOB_NODES_MAX, &s->cli->arena, &names, &count, NULL))
		return;
	for (size_t i = 0; i < count; i++)
		mu_map_put_str(known, names[i], s);
}

int srun_check_excluded(struct srun *s, const Mu__StepAsk *ask, struct mu_err *err)
{
	MU_CLEANUP(mu_map_clear) struct mu_map known = {0};
	Mu__Query query = MU__QUERY__INIT;
	void **rows = NULL;
	size_t count = 0;

	/* The controller has checked the request for srun's own job. */
	if (!ask->n_nodes_excluded || s->own_job)
		return 0;
	add_surrounding_nodes(s, &known);
	query.has_what = query.has_slim = true;
	query.what = MU__WHAT__WHAT_NODES;
	query.slim = true; /* Only addresses, which PrivateData does not hide. */
	query.node = (char **)mu_arena_alloc(&s->cli->arena, ask->n_nodes_excluded * sizeof *query.node);
	for (size_t i = 0; i < ask->n_nodes_excluded; i++)
		if (!mu_map_get_str(&known, ask->nodes_excluded[i]))
			query.node[query.n_node++] = ask->nodes_excluded[i];
	if (!query.n_node ||
	    cli_query_all(s->cli, &query, &mu__node_row__descriptor, &rows, &count, &(struct mu_err){0}))
		return 0;
	for (size_t i = 0; i < count; i++) {
		const Mu__NodeRow *node = rows[i];

		if (node->name)
			mu_map_put_str(&known, node->name, s);
	}
	for (size_t i = 0; i < ask->n_nodes_excluded; i++)
		if (!mu_map_get_str(&known, ask->nodes_excluded[i]))
			return mu_fail(err, MU_ENODENAME,
				       "Unable to create step for job %u: %s: %.80s in --exclude", s->job.job,
				       mu_strerror(MU_ENODENAME), ask->nodes_excluded[i]);
	return 0;
}

static int load_job_nodes(struct srun *s, Mu__NodeRow ***ret, size_t *ret_count, struct mu_err *err)
{
	Mu__Query query = cli_query_for(MU__WHAT__WHAT_NODES);
	struct cli_job job = {.job = s->job.job};

	if (cli_job_fetch(s->cli, &job, err) ||
	    mu_hostlist_expand(job.row->node_list ? job.row->node_list : "", JOB_NODES_MAX, &s->cli->arena,
			       &query.node, &query.n_node, err))
		return err->code;
	return cli_query_all(s->cli, &query, &mu__node_row__descriptor, (void ***)ret, ret_count, err);
}

int srun_apply_constraint(struct srun *s, Mu__StepAsk *ask, struct mu_err *err)
{
	const char *feature = cli_args_value(s->args, OPT_constraint);
	Mu__NodeRow **nodes = NULL;
	size_t count = 0, lacking = 0;

	if (!feature || !*feature || s->own_job)
		return 0;
	bool is_expression = strpbrk(feature, "&|,*[]()") != NULL;

	if (is_expression && !cli_args_on_line(s->args, OPT_constraint)) /* It was meant for the job. */
		return 0;
	if (is_expression)
		return mu_fail(err, MU_EFEATURE,
			       "Unable to create step for job %u: %s: a step takes one feature, not %.80s",
			       s->job.job, mu_strerror(MU_EFEATURE), feature);
	if (load_job_nodes(s, &nodes, &count, err))
		return mu_wrap(err, "--constraint needs the features of the job's nodes");
	char **excluded =
	    (char **)mu_arena_alloc(&s->cli->arena, (ask->n_nodes_excluded + count) * sizeof(char *));

	for (size_t i = 0; i < count; i++) {
		char **active = NULL;
		size_t features = mu_active_features(nodes[i]->conf, &s->cli->arena, &active);

		if (!mu_features_have(active, features, feature, strlen(feature)))
			excluded[lacking++] = nodes[i]->name;
	}
	if (lacking == count)
		return mu_fail(
		    err, MU_EFEATURE,
		    "Unable to create step for job %u: %s: none of its nodes shows the feature %.80s",
		    s->job.job, mu_strerror(MU_EFEATURE), feature);
	for (size_t i = 0; i < ask->n_nodes_excluded; i++)
		excluded[lacking + i] = ask->nodes_excluded[i];
	ask->nodes_excluded = excluded;
	ask->n_nodes_excluded += lacking;
	return 0;
}
