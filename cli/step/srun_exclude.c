/* cli/step/srun_exclude.c: see srun_exclude.h. */
#include "cli/step/srun_exclude.h"

#include <stdlib.h>

#include "cli/client/ask.h"
#include "proto/base/map.h"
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
