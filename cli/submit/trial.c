/* cli/submit/trial.c: see trial.h. */
#include "cli/submit/trial.h"

#include "cli/client/caller.h"
#include "cli/client/active_config.h"
#include "cli/client/ask.h"
#include "cli/client/door.h"
#include "cli/submit/spec.h"
#include "proto/base/min_max.h"
#include "proto/config/rate_limit.h"
#include "proto/schema/fields.h"

/* An accepted trial costs the leader a search for its start time if the job must start. */
enum { TRIALS_MAX = 150, ACCEPTED_MAX = 32 };
/* All trials together may take this part of MessageTimeout. */
enum { TIMEOUT_PERCENT = 30 };

static int make_spec(struct cli *c, const struct cli_args *args, Mu__JobSpec *spec)
{
	struct mu_err err = {0};

	mu__job_spec__init(spec);
	if (cli_spec_make(args, &c->arena, spec, &err) ||
	    cli_spec_hosts(args, !cli_caller(), &c->arena, spec, &err))
		return MU_EINVAL;
	return cli_spec_job(c, args, spec, &err);
}

/* Until end_silence, the messages of the option parser and of the submit filter go to SINK. */
static void begin_silence(struct cli *c, struct cli_result *sink)
{
	c->result = sink;
}

static void end_silence(struct cli *c)
{
	mu_buf_free(&c->result->messages);
	c->result = NULL;
}

/* Under rl_enable, most of the user's tokens are left for the corrected submission. */
static unsigned trials_allowed(struct cli *c)
{
	enum { PART_OF_BUCKET = 3 };
	const Mu__ConfigRow *active = NULL;
	struct mu_rate_limit limit = {0};
	struct mu_err err = {0};

	if (muster_held_config(c, &active, &err))
		return 0;
	if (mu_rate_limit_parse(active->config, &limit, &err) || !limit.enabled)
		return TRIALS_MAX;
	return (unsigned)MU_MIN(limit.bucket_size / PART_OF_BUCKET, TRIALS_MAX);
}

void trials_init(struct trials *t, struct cli *c, const struct cli_part *job, const Mu__SubmitAsk *submission)
{
	int64_t limit_msec = (int64_t)c->conf.message_timeout_sec * 1000 * TIMEOUT_PERCENT / 100;
	struct cli_result sink = {0};

	*t = (struct trials){.cli = c,
			     .job = job,
			     .submission = submission,
			     .original = request_read(&job->args, &c->arena),
			     .must_start = cli_args_has(&job->args, OPT_test_only),
			     .left = trials_allowed(c),
			     .deadline_msec = cli_mono_msec() + limit_msec};
	begin_silence(c, &sink);
	t->exhausted = make_spec(c, &job->args, &t->from_options) != 0;
	end_silence(c);
}

/* The command has added what no option gives, such as the working directory. */
static void add_surroundings(const struct trials *t, Mu__JobSpec *spec)
{
	MU_FIELD_EACH (field, &spec->base) {
		if (!mu_field_count(&t->from_options.base, field) && !mu_field_count(&spec->base, field))
			mu_field_copy(&spec->base, &t->job->spec.base, field);
	}
	spec->batch = spec->batch && t->submission;
}

static enum trial_result ask_controllers(struct trials *t, Mu__JobSpec *spec)
{
	Mu__Request request = MU__REQUEST__INIT;
	Mu__SubmitAsk ask = MU__SUBMIT_ASK__INIT;
	Mu__Reply *reply = NULL;
	struct mu_err err = {0};
	int64_t left_msec = t->deadline_msec - cli_mono_msec();

	ask.spec = spec;
	ask.has_test_only = ask.test_only = true;
	ask.has_without_start = ask.without_start = !t->must_start;
	if (t->submission && spec->batch) {
		ask.blob = t->submission->blob;
		ask.n_blob = t->submission->n_blob;
	}
	request.ask_case = MU__REQUEST__ASK_SUBMIT;
	request.submit = &ask;
	t->exhausted = !t->left || t->accepted == ACCEPTED_MAX || left_msec <= 0 ||
		       cli_ask_within(t->cli, &request, (unsigned)left_msec, &reply, &err) ||
		       cli_controllers_are_away(reply->code);
	if (t->exhausted)
		return TRIAL_REFUSED;
	t->left--;
	if (!reply->code || (reply->code == MU_ENODEUNAVAIL && !t->must_start)) {
		t->accepted++;
		return TRIAL_ACCEPTED;
	}
	t->code = reply->code;
	return TRIAL_REFUSED;
}

enum trial_result trials_ask(struct trials *t, const struct request *r)
{
	if (t->exhausted)
		return TRIAL_REFUSED;
	struct cli_args args = request_apply(&t->job->args, &t->original, r, &t->cli->arena);
	enum trial_result result = TRIAL_INVALID;
	struct cli_result sink = {0};
	Mu__JobSpec spec;

	begin_silence(t->cli, &sink);
	if (make_spec(t->cli, &args, &spec) == 0) {
		add_surroundings(t, &spec);
		result = ask_controllers(t, &spec);
	}
	end_silence(t->cli);
	return result;
}
