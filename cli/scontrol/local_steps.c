/* cli/scontrol/local_steps.c: see local_steps.h. */
#include "cli/scontrol/local_steps.h"

#include <glob.h>
#include <string.h>

#include "cli/client/ask.h"
#include "cli/client/door.h"
#include "cli/client/failure.h"
#include "cli/client/message.h"
#include "cli/format/column.h"
#include "cli/format/model.h"
#include "proto/base/map.h"
#include "proto/schema/pb.h"

/* STEPS maps job << 32 | step to a Mu__StepUsage. */
static int ask_agent(struct cli *c, const char *node, bool with_identities, struct mu_map *steps,
		     struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf body = {0};
	Mu__UsageAsk ask = MU__USAGE_ASK__INIT;
	Mu__UsageReply *reply;

	ask.has_with_identities = true;
	ask.with_identities = with_identities;
	mu_pb_pack(&ask.base, &body);
	int rc = cli_door_look(c, &(struct cli_job){0}, &(struct cli_door){.node = node},
			       (struct mu_view){body.data, body.len}, &reply, err);

	for (size_t i = 0; !rc && i < reply->n_step; i++) {
		Mu__StepRow *step = reply->step[i]->step;

		if (step)
			mu_map_put_u64(steps, (uint64_t)step->job << 32 | step->step, reply->step[i]);
	}
	return rc;
}

/* Jobs outlive a stopped agent, so the lack of an agent is an error and not an empty list. */
static int ask_agents(struct cli *c, const char *only, bool with_identities, struct mu_map *steps,
		      struct mu_err *err)
{
	MU_CLEANUP(globfree) glob_t found = {0};
	int rc = cli_open(c, err);

	if (rc)
		return rc;
	const char *prefix = mu_arena_printf(&c->arena, "%s/agent.", c->conf.run_dir);
	const char *pattern = mu_arena_printf(&c->arena, "%s%s.sock", prefix, only ? only : "*");

	if (glob(pattern, 0, NULL, &found))
		return mu_fail(err, MU_ENOENT, "no agent listens at %s; run this on a node whose agent is up",
			       pattern);
	for (size_t i = 0; !rc && i < found.gl_pathc; i++) {
		char *node = strrchr(found.gl_pathv[i], '/') + strlen("/agent.");

		*strrchr(node, '.') = 0;
		rc = ask_agent(c, node, with_identities, steps, err);
	}
	return rc;
}

static void print_row(struct scontrol *s, struct mu_json *json, const Mu__StepRow *step, bool with_step)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf suffix = {0};

	cli_put_step_suffix(step->step, &suffix);
	const char *name = (char *)suffix.data + 1;

	if (json) {
		json_object(json, NULL);
		json_number(json, "job_id", step->job);
		if (with_step)
			json_text(json, "step_id", name);
		json_object_end(json);
	} else if (with_step) {
		fprintf(s->cli->out, "%-8u %-8s\n", step->job, name);
	} else {
		fprintf(s->cli->out, "%-8u\n", step->job);
	}
}

static int list(struct scontrol *s, const char *node, bool with_steps)
{
	MU_CLEANUP(mu_map_clear) struct mu_map steps = {0};
	struct mu_json *json = NULL;
	struct mu_err err = {0};
	uint32_t last_job = 0;
	uint64_t key = 0;

	if (ask_agents(s->cli, node, false, &steps, &err))
		return cli_failed(s->cli, &err);
	if (s->json)
		json = cli_model_list(s->cli, with_steps ? "steps" : "jobs");
	else if (!steps.count)
		cli_message(s->cli, "No slurmstepd's found on this node\n");
	else
		fputs(with_steps ? "JOBID    STEPID  \n" : "JOBID\n", s->cli->out);
	for (const Mu__StepUsage *u = mu_map_next_u64(&steps, 0, &key); u;
	     u = mu_map_next_u64(&steps, key + 1, &key)) {
		if (with_steps || u->step->job != last_job)
			print_row(s, json, u->step, with_steps);
		last_job = u->step->job;
	}
	return json ? cli_model_list_end(s->cli, 0) : 0;
}

int scontrol_listjobs(struct scontrol *s, char **words, size_t count)
{
	return list(s, count ? words[0] : NULL, false);
}

int scontrol_liststeps(struct scontrol *s, char **words, size_t count)
{
	return list(s, count ? words[0] : NULL, true);
}

/* exec/common/identity.h describes the lines. */
static void print_identity(struct cli *c, const Mu__StepUsage *u)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf suffix = {0};
	char *rest = mu_arena_printf(&c->arena, "%.*s", (int)u->identity.len, (const char *)u->identity.data);
	const char *line = strsep(&rest, "\n");

	cli_put_step_suffix(u->step->step, &suffix);
	fprintf(c->out, "JobId=%u%s:\nUser:\n%s\nGroups:\n", u->step->job, (char *)suffix.data, line);
	while ((line = strsep(&rest, "\n")))
		if (*line && *line != '#')
			fprintf(c->out, "%s\n", line);
	fputc('\n', c->out);
}

int scontrol_getent(struct scontrol *s, char **words, size_t count)
{
	MU_CLEANUP(mu_map_clear) struct mu_map steps = {0};
	struct mu_err err = {0};
	uint64_t key = 0;

	if (ask_agents(s->cli, count ? words[0] : NULL, true, &steps, &err))
		return cli_failed(s->cli, &err);
	for (const Mu__StepUsage *u = mu_map_next_u64(&steps, 0, &key); u;
	     u = mu_map_next_u64(&steps, key + 1, &key))
		if (u->identity.len)
			print_identity(s->cli, u);
	return 0;
}
