/* cli/client/generation.c: see generation.h. */
#include "cli/client/generation.h"

Mu__LogPosition *cli_generation_seen(struct cli *c, const Mu__Request *request)
{
	Mu__LogPosition seen = MU__LOG_POSITION__INIT;

	if (request->ask_case != MU__REQUEST__ASK_KILL || !c->own_job.generation)
		return NULL;
	seen.has_generation = true;
	seen.generation = c->own_job.generation;
	return mu_arena_dup(&c->arena, &seen, sizeof seen);
}

static void refuse(Mu__Reply *reply, const char *text)
{
	mu__reply__init(reply);
	reply->code = MU_ESTALE;
	reply->text = (char *)text;
}

static bool uses_position(const Mu__Request *request)
{
	if (request->ask_case != MU__REQUEST__ASK_QUERY)
		return request->ask_case == MU__REQUEST__ASK_LOG ||
		       request->ask_case == MU__REQUEST__ASK_RECEIPT;
	const Mu__Query *query = request->query;

	return query->from_pos || query->after_key.len || (query->at && query->at[0] == '@');
}

/* A generation is the time of its start, and only a requeue changes a job's submit time. */
static bool has_survived(const struct cli *c, const Mu__JobRow *job, uint64_t generation)
{
	return job && job->submit_pos == c->own_job.submit_pos &&
	       (job->restarts || (uint64_t)job->submit_usec < generation);
}

/* A heterogeneous job is waited for and cancelled by its leader's ID, so that is the ID to keep checking. */
static bool is_later_component(const struct cli *c, const Mu__JobRow *job)
{
	return job->het_offset && job->het_job == c->own_job.id;
}

static void check_wait(struct cli *c, uint32_t id, Mu__Reply *reply)
{
	const Mu__JobRow *job = reply->answer_case == MU__REPLY__ANSWER_JOB_ROW ? reply->job_row : NULL;
	uint64_t generation = reply->origin->generation;

	if (!job && reply->code != MU_EJOBID && reply->code != MU_EPERM)
		return;
	if (id == c->own_job.id && generation != c->own_job.generation && !has_survived(c, job, generation))
		refuse(reply, "The cluster was restored to a state that does not have this job");
	else if (job && !is_later_component(c, job))
		c->own_job = (struct cli_own_job){id, job->submit_pos, generation};
}

void cli_generation_check(struct cli *c, const Mu__Request *request, Mu__Reply *reply)
{
	if (!reply->origin)
		return;
	if (c->generation && c->generation != reply->origin->generation && uses_position(request)) {
		refuse(
		    reply,
		    "The cluster was restored meanwhile, and log positions are being used again; start over");
		return;
	}
	c->generation = reply->origin->generation;
	if (request->ask_case == MU__REQUEST__ASK_SUBMIT && !reply->code)
		c->own_job = (struct cli_own_job){reply->job, reply->pos, c->generation};
	else if (request->ask_case == MU__REQUEST__ASK_WAIT)
		check_wait(c, request->wait->job, reply);
}
