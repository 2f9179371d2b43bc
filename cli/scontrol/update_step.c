/* cli/scontrol/update_step.c: scontrol update StepId=JOB[.STEP] TimeLimit=TIME. Steps are the agents' to manage, so
 * these are asked and no controller; the step manager reports the new limit. */
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "cli/client/message.h"
#include "cli/client/people.h"
#include "cli/format/array.h"
#include "cli/client/door.h"
#include "cli/format/sluid.h"
#include "cli/scontrol/scontrol.h"
#include "proto/schema/pb.h"
#include "proto/value/states.h"

static int tell(struct cli *c, const struct cli_job *job, const struct cli_door *door,
		const Mu__StepLimitAsk *ask, Mu__StepGranted **ret, struct mu_err *err)
{
	struct mu_buf body MU_CLEANUP(mu_buf_free) = {0};
	struct stream_reader reader MU_CLEANUP(stream_reader_free) = {0};
	int fd, rc;

	mu_pb_pack(&ask->base, &body);
	rc = cli_door_ask(c, job, door, STREAM_LIMIT, (struct mu_view){body.data, body.len}, &fd, &reader,
			  ret, err);
	if (!rc)
		close(fd);
	return rc;
}

static int set_limit(struct cli *c, const struct cli_job *job, uint32_t step, int64_t limit_sec,
		     struct mu_err *err)
{
	Mu__StepLimitAsk ask = MU__STEP_LIMIT_ASK__INIT;
	Mu__StepGranted *whole, *one;
	int rc;

	ask.has_job = ask.has_step = ask.has_time_limit_sec = 1;
	ask.job = job->job;
	ask.step = step;
	ask.time_limit_sec = limit_sec;
	rc = tell(c, job, &job->first, &ask, &whole, err);
	for (size_t i = 0; !rc && i < whole->n_part; i++) {
		const Mu__StepPart *p = whole->part[i];
		const struct cli_door door = {p->node, p->addr && *p->addr ? p->addr : p->node, p->port};

		rc = tell(c, job, &door, &ask, &one, err);
		if (rc == MU_EJOBID) /* the tasks there have ended */
			rc = 0;
	}
	return rc;
}

/* SIGN: 1 or -1 where SEC is added to, or taken from, the limit that a step has. */
static int change(struct cli *c, const struct cli_job_id *id, int sign, int64_t sec, struct mu_err *err)
{
	struct mu_buf body MU_CLEANUP(mu_buf_free) = {0};
	Mu__UsageAsk ask = MU__USAGE_ASK__INIT;
	Mu__UsageReply *running = NULL;
	struct cli_job job = {0};
	uint32_t last = UINT32_MAX;
	int rc = cli_one_job(c, id, &job.job, err);

	ask.has_job = 1;
	ask.job = job.job;
	mu_pb_pack(&ask.base, &body);
	if (!rc)
		rc = cli_job_ask(c, &job, 2, 0, err);
	if (!rc)
		rc = cli_job_door(c, &job, err);
	if (!rc)
		rc = cli_door_look(c, &job, &job.first, (struct mu_view){body.data, body.len}, &running, err);
	for (size_t i = 0; !rc && i < running->n_step; i++) {
		const Mu__StepRow *row = running->step[i]->step;

		if (!row || row->step >= MU_STEP_BATCH || row->step == last ||
		    (id->has_step && row->step != id->step))
			continue;
		if (sign && (!row->time_limit_sec || sec == MU_UNLIMITED_SEC ||
			     row->time_limit_sec + sign * sec <= 0))
			return mu_fail(err, MU_ETIMELIMIT, "%s", mu_strerror(MU_ETIMELIMIT));
		last = row->step;
		rc = set_limit(c, &job, row->step, sign ? row->time_limit_sec + sign * sec : sec, err);
	}
	return rc || last != UINT32_MAX ? rc : mu_fail(err, MU_EJOBID, "%s", mu_strerror(MU_EJOBID));
}

int scontrol_update_step(struct scontrol *s, const struct scontrol_pair *pairs, size_t count)
{
	const struct scontrol_pair *step = NULL, *limit = NULL;
	struct cli_job_id id = {0};
	struct mu_err err = {0};
	int64_t sec;

	for (size_t i = 0; i < count; i++) {
		if (strcasecmp(pairs[i].key, "StepId") == 0)
			step = &pairs[i];
		else if (scontrol_is_key(pairs[i].key, "TimeLimit", 4))
			limit = &pairs[i];
	}
	if (count != 2 || !step || !step->value || !limit || !limit->value) {
		cli_error(s->cli,
			  "only the time limit of a step can be updated: StepId=JOB[.STEP] TimeLimit=TIME");
		return 1;
	}
	bool signed_value = *limit->value == '+' || *limit->value == '-';
	int how = signed_value ? *limit->value : limit->sign;
	int rc = cli_job_id_resolve(s->cli, step->value, &id, &err);

	if (!rc && id.has_task)
		rc = mu_fail(&err, MU_EJOBID, "specify an array task by its own JobId");
	if (!rc)
		rc = mu_span_parse(limit->value + signed_value, &sec, &err);
	if (!rc)
		rc = change(s->cli, &id, (how == '+') - (how == '-'), sec, &err);
	if (rc)
		cli_message(s->cli, "slurm_update error: %s\n", err.text);
	return rc != 0;
}
