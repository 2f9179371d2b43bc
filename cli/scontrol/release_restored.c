/* cli/scontrol/release_restored.c: see release_restored.h. */
#include "cli/scontrol/release_restored.h"

#include "cli/client/ask.h"
#include "cli/client/event_request.h"
#include "cli/client/failure.h"
#include "proto/base/min_max.h"
#include "proto/value/states.h"

enum { JOBS_PER_REQUEST = 1000 };

static int find_marked(struct cli *c, uint32_t **ret_ids, size_t *ret_count, struct mu_err *err)
{
	uint32_t states[] = {JOB_PENDING, JOB_RUNNING, JOB_SUSPENDED, JOB_COMPLETING};
	Mu__Query query = MU__QUERY__INIT;
	Mu__JobRow **jobs;
	size_t count;

	query.has_what = query.has_slim = query.slim = true;
	query.what = MU__WHAT__WHAT_JOBS;
	query.state = states;
	query.n_state = sizeof states / sizeof *states;
	int code = cli_query_all(c, &query, &mu__job_row__descriptor, (void ***)&jobs, &count, err);

	if (code)
		return code;
	*ret_ids = mu_arena_alloc(&c->arena, (count + 1) * sizeof **ret_ids);
	*ret_count = 0;
	for (size_t i = 0; i < count; i++)
		if (jobs[i]->held_after_restore)
			(*ret_ids)[(*ret_count)++] = jobs[i]->id;
	return 0;
}

static int release(struct cli *c, uint32_t *ids, size_t count, struct mu_err *err)
{
	Mu__JobHold hold = MU__JOB_HOLD__INIT;
	Mu__Event event = MU__EVENT__INIT;
	Mu__Reply *reply;

	hold.job = ids;
	hold.n_job = count;
	hold.has_release = hold.release = true;
	hold.has_after_restore = hold.after_restore = true;
	event.kind_case = MU__EVENT__KIND_JOB_HOLD;
	event.job_hold = &hold;
	int code = cli_ask_done(c, cli_event_request(c, &event), &reply, err);

	if (code == MU_EPERM)
		return mu_wrap(err, "only an operator or administrator can release the restored jobs");
	return code == MU_EALREADYDONE ? 0 : code;
}

int scontrol_release_restored(struct cli *c)
{
	struct mu_err err = {0};
	uint32_t *ids = NULL;
	size_t count = 0, left = 0;

	if (find_marked(c, &ids, &count, &err))
		return cli_failed(c, &err);
	for (size_t done = 0; done < count; done += JOBS_PER_REQUEST)
		if (release(c, ids + done, MU_MIN(count - done, (size_t)JOBS_PER_REQUEST), &err))
			return cli_failed(c, &err);
	if (find_marked(c, &ids, &left, &err))
		return cli_failed(c, &err);
	count -= MU_MIN(left, count);
	fprintf(c->out, "Released %zu restored job%s\n", count, count == 1 ? "" : "s");
	if (left)
		fprintf(c->out,
			"Not released: %zu that may no longer be running, such as job %u; "
			"repeat this command when their nodes have responded or they are pending\n",
			left, ids[0]);
	return 0;
}
