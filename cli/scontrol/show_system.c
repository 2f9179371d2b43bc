/* cli/scontrol/show_system.c: what scontrol tells of the cluster as a whole: jobs that are completing, error
 * numbers. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "cli/client/ask.h"
#include "cli/client/message.h"
#include "cli/client/people.h"
#include "cli/format/column.h"
#include "cli/args/filter.h"
#include "cli/format/model.h"
#include "cli/scontrol/scontrol.h"
#include "cli/scontrol/show.h"
#include "proto/base/err.h"
#include "proto/value/hostlist.h"
#include "proto/value/states.h"
#include "proto/schema/version.h"

/* ---- jobs that are completing ---- */

/* Those of JOB's nodes that are down, or those that are not. */
static const char *some_nodes(struct scontrol *s, const Mu__JobRow *job, Mu__NodeRow *const *nodes,
			      size_t count, bool down)
{
	struct mu_buf list MU_CLEANUP(mu_buf_free) = {0};
	const char **name = mu_arena_alloc(&s->cli->arena, (job->n_alloc + 1) * sizeof *name);
	size_t n = 0;

	for (size_t i = 0; i < job->n_alloc; i++) {
		bool is_down = false;

		if (job->alloc[i]->released || !job->alloc[i]->node)
			continue;
		for (size_t k = 0; k < count; k++)
			if (nodes[k]->name && strcmp(nodes[k]->name, job->alloc[i]->node) == 0)
				is_down = nodes[k]->base_state == NODE_DOWN ||
					  (nodes[k]->flags & NODE_FLAG_NO_RESPOND);
		if (is_down == down)
			name[n++] = job->alloc[i]->node;
	}
	mu_hostlist_fold(name, n, &list);
	return n ? mu_arena_strdup(&s->cli->arena, (char *)list.data) : NULL;
}

int scontrol_completing(struct scontrol *s)
{
	Mu__Query ask = MU__QUERY__INIT, ask_nodes = MU__QUERY__INIT;
	uint32_t completing = JOB_COMPLETING;
	struct mu_err err = {0};
	void **jobs, **nodes;
	size_t n, n_nodes;

	ask.has_what = ask_nodes.has_what = 1;
	ask.what = MU__WHAT__WHAT_JOBS;
	ask.state = &completing;
	ask.n_state = 1;
	ask_nodes.what = MU__WHAT__WHAT_NODES;
	if (cli_query_all(s->cli, &ask, &mu__job_row__descriptor, &jobs, &n, &err) ||
	    cli_query_all(s->cli, &ask_nodes, &mu__node_row__descriptor, &nodes, &n_nodes, &err)) {
		cli_message(s->cli, "slurm_load_jobs error: %s\n",
			err.code == MU_ECONNECT ? mu_strerror(err.code) : err.text);
		return 1;
	}
	for (size_t i = 0; i < n; i++) {
		const Mu__JobRow *job = jobs[i];
		const char *left = some_nodes(s, job, (Mu__NodeRow **)nodes, n_nodes, false),
			   *down = some_nodes(s, job, (Mu__NodeRow **)nodes, n_nodes, true);
		int64_t sec = job->end_usec ? (s->cli->now_usec - job->end_usec) / 1000000 : 0;
		char span[64];

		if (job->state != JOB_COMPLETING)
			continue;
		mu_span_print(sec > 0 ? sec : 0, 0, span);
		fprintf(s->cli->out, "JobId=%u EndTime=%s CompletingTime=%s", job->id,
		       date_of(&s->cli->arena, job->end_usec, "Unknown"), span);
		if (left)
			fprintf(s->cli->out, " Nodes(COMPLETING)=%s", left);
		if (down)
			fprintf(s->cli->out, " Nodes(DOWN)=%s", down);
		fprintf(s->cli->out, "\n");
	}
	return 0;
}

/* ---- error numbers ---- */

int scontrol_errnumstr(struct scontrol *s, const char *word)
{
	/* The numbers that people meet in logs and scripts of Slurm. */
	static const struct {
		int number, code;
	} known[] = {
#define MU_ERROR(name, number, status, slurm, ...) {slurm, number},
#include "proto/base/errors.def"
#undef MU_ERROR
	};
	char *end;
	long number = strtol(word, &end, 10);
	const char *text = NULL;

	if (!*word || *end || number < -100000 || number > 100000) {
		cli_error(s->cli, "\"%s\" is not an error number", word);
		return 1;
	}
	for (size_t i = 0; i < sizeof known / sizeof *known; i++)
		if (known[i].number == number && number / 1000 == 2) /* slurmctld's range, in which the texts are Slurm's */
			text = mu_strerror(known[i].code);
	if (!text)
		text = number < 0 ? mu_strerror((int)number) : strerror((int)number);
	fprintf(s->cli->out, "%s\n", text);
	return 0;
}
