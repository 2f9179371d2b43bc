/* cli/scontrol/update_parts.c: see update_parts.h. */
#include "cli/scontrol/update_parts.h"

#include "cli/client/ask.h"
#include "cli/format/array.h"
#include "proto/schema/reply.h"

/* With options of up to 5 KiB, such a part is within the controllers' budget; see sch__job_cost. */
enum { RECORDS_PER_PART = 200, NODES_PER_PART = 500 };

struct records {
	Mu__JobRow **row;
	size_t count;
};

struct joined {
	struct mu_arena *arena;
	struct mu_buf verdicts; /* Mu__JobVerdict * */
	bool is_accepted;	/* by some task */
	Mu__JobVerdict *more;	/* says that a part had more refusals than it could list; or NULL */
};

static struct records named_records(const struct job_outcome *outcome, const struct cli_job_id *id)
{
	struct mu_arena *arena = &outcome->scontrol->cli->arena;
	struct records all = {.row = mu_arena_alloc(arena, (outcome->count + 1) * sizeof(Mu__JobRow *))};

	for (size_t i = 0; i < outcome->count; i++) {
		Mu__JobRow *job = cli_job_named(arena, outcome->rows[i], id, 1);

		if (job && job->array_job == id->job && (job->has_array_task || job->n_array_run))
			all.row[all.count++] = job;
	}
	return all;
}

static struct records first_part(struct records all)
{
	struct records part = {.row = all.row};

	for (size_t nodes = 0; part.count < all.count && part.count < RECORDS_PER_PART; part.count++) {
		nodes += all.row[part.count]->node_count;
		if (part.count && nodes > NODES_PER_PART)
			break;
	}
	return part;
}

static char *task_list(struct records part, struct mu_arena *arena)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf list = {0};

	for (size_t i = 0; i < part.count; i++)
		mu_buf_printf(&list, "%s%s", i ? "," : "", cli_array_tasks(arena, part.row[i])->tasks);
	return mu_arena_strdup(arena, (char *)list.data);
}

static void add_verdict(struct joined *joined, Mu__JobVerdict *verdict)
{
	mu_buf_add(&joined->verdicts, (const void *)&verdict, sizeof(Mu__JobVerdict *));
}

static void refuse_part(struct joined *joined, struct records part, const struct mu_err *why)
{
	Mu__JobVerdict verdict = MU__JOB_VERDICT__INIT;

	verdict.code = why->code;
	verdict.text = mu_arena_strdup(joined->arena, why->text);
	for (size_t i = 0; i < part.count; i++) {
		verdict.job = part.row[i]->id;
		add_verdict(joined, mu_arena_dup(joined->arena, &verdict, sizeof verdict));
	}
}

static void add_reply(struct joined *joined, struct records part, const Mu__Reply *reply)
{
	struct mu_err refusal = {0};

	if (!reply->code)
		joined->is_accepted = true;
	else if (!reply->n_verdict && mu_reply_error(reply, &refusal))
		refuse_part(joined, part, &refusal);
	for (size_t i = 0; i < reply->n_verdict; i++) {
		if (reply->verdict[i]->job)
			add_verdict(joined, reply->verdict[i]);
		else
			joined->more = reply->verdict[i];
	}
}

static Mu__Reply *joined_reply(struct joined *joined)
{
	Mu__Reply reply = MU__REPLY__INIT;

	if (joined->more)
		add_verdict(joined, joined->more);
	reply.n_verdict = joined->verdicts.len / sizeof(Mu__JobVerdict *);
	if (reply.n_verdict)
		reply.verdict = mu_arena_dup(joined->arena, joined->verdicts.data, joined->verdicts.len);
	if (reply.n_verdict && !joined->is_accepted) {
		reply.code = reply.verdict[0]->code;
		reply.text = reply.verdict[0]->text;
	}
	mu_buf_free(&joined->verdicts);
	return mu_arena_dup(joined->arena, &reply, sizeof reply);
}

int update_parts_ask(const struct job_outcome *outcome, const struct cli_job_id *id, Mu__Request *request,
		     Mu__Reply **ret, struct mu_err *err)
{
	struct cli *c = outcome->scontrol->cli;
	Mu__JobUpdate *update = request->event->event->job_update;
	struct records rest = named_records(outcome, id);
	struct joined joined = {.arena = &c->arena};

	if (first_part(rest).count == rest.count || update->has_array_throttle)
		return cli_ask(c, request, ret, err);
	while (rest.count) {
		struct records part = first_part(rest);
		struct mu_err failure = {0};
		Mu__Reply *reply = NULL;
		Mu__Request own = *request; /* Sending fills in its header. */

		update->tasks = task_list(part, &c->arena);
		if (cli_ask(c, &own, &reply, &failure)) {
			refuse_part(&joined, rest, &failure);
			break;
		}
		add_reply(&joined, part, reply);
		rest.row += part.count;
		rest.count -= part.count;
	}
	*ret = joined_reply(&joined);
	return 0;
}
