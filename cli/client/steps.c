/* cli/client/steps.c: see steps.h. */
#include "cli/client/steps.h"

#include <stdlib.h>
#include <string.h>

#include "cli/client/ask.h"
#include "cli/client/door.h"
#include "proto/base/map.h"
#include "proto/schema/pb.h"
#include "proto/value/states.h"

enum { UNTIL_STARTED = 2 };

static void add(struct mu_buf *list, const Mu__JobRow *job, const Mu__StepRow *step)
{
	if (job && step && step->state == JOB_RUNNING)
		mu_buf_add(list, &(struct cli_step){job, step}, sizeof(struct cli_step));
}

static bool is_known(void *const *steps, size_t count, uint32_t job, uint32_t step)
{
	for (size_t i = 0; i < count; i++)
		if (((Mu__StepRow *)steps[i])->job == job && ((Mu__StepRow *)steps[i])->step == step)
			return true;
	return false;
}

static bool needs_agent(const Mu__JobRow *job, const struct cli_job_id *ids, size_t id_count,
			void *const *steps, size_t step_count)
{
	const char *own = getenv("SLURM_JOB_ID");

	if (job->state != JOB_RUNNING)
		return false;
	for (size_t i = 0; i < id_count; i++)
		if (ids[i].has_step && ids[i].job == job->id &&
		    !is_known(steps, step_count, job->id, ids[i].step))
			return true;
	return own && strtoul(own, NULL, 10) == job->id;
}

/* Adds JOB's steps as its first node has them. Returns false if it does not answer. */
static bool add_from_agent(struct cli *c, const Mu__JobRow *job, struct mu_buf *list)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf body = {0};
	Mu__UsageAsk ask = MU__USAGE_ASK__INIT;
	struct cli_job target = {.job = job->id};
	struct mu_err err = {0};
	Mu__UsageReply *reply;

	ask.has_job = 1;
	ask.job = job->id;
	mu_pb_pack(&ask.base, &body);
	if (cli_job_ask(c, &target, UNTIL_STARTED, 0, &err) || cli_job_door(c, &target, &err) ||
	    cli_door_look(c, &target, &target.first, (struct mu_view){body.data, body.len}, &reply, &err))
		return false;
	for (size_t i = 0; i < reply->n_step; i++)
		add(list, job, reply->step[i]->step);
	return true;
}

/* Of two rows for one step, the one for all its nodes comes before that of the first node's part. */
static int compare_steps(const void *left, const void *right)
{
	const Mu__StepRow *a = ((const struct cli_step *)left)->step,
			  *b = ((const struct cli_step *)right)->step;
	int32_t a_step = (int32_t)a->step, b_step = (int32_t)b->step; /* batch and extern are negative */

	if (a->job != b->job)
		return a->job < b->job ? -1 : 1;
	if (a_step != b_step)
		return a_step < b_step ? -1 : 1;
	return (a->node_count < b->node_count) - (a->node_count > b->node_count);
}

static size_t sort_unique(struct cli_step *steps, size_t count)
{
	size_t kept = 0;

	qsort(steps, count, sizeof *steps, compare_steps);
	for (size_t i = 0; i < count; i++)
		if (!kept || steps[i].job != steps[kept - 1].job ||
		    steps[i].step->step != steps[kept - 1].step->step)
			steps[kept++] = steps[i];
	return kept;
}

int cli_steps_load(struct cli *c, const Mu__Query *jobs, const struct cli_job_id *ids, size_t id_count,
		   struct cli_step **ret, size_t *ret_count, struct mu_err *err)
{
	MU_CLEANUP(mu_map_clear) struct mu_map by_id = {0}, from_agent = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf list = {0};
	uint32_t started[] = {JOB_RUNNING, JOB_SUSPENDED, JOB_COMPLETING};
	Mu__Query job_query = *jobs, step_query = MU__QUERY__INIT;
	enum { NAMED_JOBS_MAX = 1000 }; /* for more jobs, all steps are read */
	void **job_rows, **step_rows = NULL;
	size_t job_count, step_count = 0;

	job_query.has_what = step_query.has_what = 1;
	job_query.what = MU__WHAT__WHAT_JOBS;
	job_query.state = started;
	job_query.n_state = sizeof started / sizeof *started;
	step_query.what = MU__WHAT__WHAT_STEPS;
	step_query.job = jobs->job;
	step_query.n_job = jobs->n_job;
	step_query.node = jobs->node;
	step_query.n_node = jobs->n_node;
	int rc = cli_query_all(c, &job_query, &mu__job_row__descriptor, &job_rows, &job_count, err);
	if (!rc && !jobs->n_job && job_count <= NAMED_JOBS_MAX) {
		step_query.job = mu_arena_alloc(&c->arena, job_count * sizeof *step_query.job);
		for (; step_query.n_job < job_count; step_query.n_job++)
			step_query.job[step_query.n_job] = ((Mu__JobRow *)job_rows[step_query.n_job])->id;
	}
	if (!rc && job_count)
		rc = cli_query_all(c, &step_query, &mu__step_row__descriptor, &step_rows, &step_count, err);
	if (rc)
		return rc;

	bool agents = !(c->at && *c->at) && !c->followed && !jobs->n_node;
	for (size_t i = 0; i < job_count; i++) {
		Mu__JobRow *job = job_rows[i];

		mu_map_put_u64(&by_id, job->id, job);
		if (agents && needs_agent(job, ids, id_count, step_rows, step_count) &&
		    add_from_agent(c, job, &list))
			mu_map_put_u64(&from_agent, job->id, job);
	}
	for (size_t i = 0; i < step_count; i++) {
		const Mu__StepRow *step = step_rows[i];

		/* An agent lists the extern step only while that has processes. */
		if (step->step == MU_STEP_EXTERN || !mu_map_get_u64(&from_agent, step->job))
			add(&list, mu_map_get_u64(&by_id, step->job), step);
	}
	*ret = mu_arena_alloc(&c->arena, list.len + sizeof **ret);
	if (list.len)
		memcpy(*ret, list.data, list.len);
	*ret_count = sort_unique(*ret, list.len / sizeof **ret);
	return 0;
}
