/* cli/adopt.c: see adopt.h. The leader raises the feature version by itself; see log/ctld/policy/upgrade.h. */
#include "cli/adopt.h"

#include <string.h>

#include "cli/client/ask.h"
#include "cli/client/failure.h"
#include "cli/client/message.h"
#include "cli/format/model.h"
#include "log/client/progress.h"
#include "log/os/clock.h"
#include "proto/schema/version.h"

enum { RETRY_MSEC = 300, PATIENCE_MSEC = 120000 };

struct options {
	bool plan, apply, json;
};

static bool parse_options(size_t count, char **words, struct options *ret)
{
	for (size_t i = 0; i < count; i++) {
		if (strcmp(words[i], "--plan") == 0)
			ret->plan = true;
		else if (strcmp(words[i], "--apply") == 0)
			ret->apply = true;
		else if (strcmp(words[i], "--json") == 0)
			ret->json = true;
		else
			return false;
	}
	return !(ret->plan && ret->apply);
}

/* A leader of the previous release takes its own version for the latest. */
static void note_earlier_leader(Mu__Adoption *status)
{
	static const char *const obstacle[] = {
	    "the leading controller runs an earlier release; install " MU_VERSION
	    " on all controllers, and restart musterd"};

	status->new_feature_version = MU_LEVEL;
	status->new_release = (char *)MU_VERSION;
	status->obstacle = (char **)obstacle;
	status->n_obstacle = 1;
	status->undecided = false;
}

static int fetch_status(struct cli *c, Mu__Adoption **ret, struct mu_err *err)
{
	Mu__Config no_config = MU__CONFIG__INIT;
	Mu__ReconfigureAsk ask = MU__RECONFIGURE_ASK__INIT;
	Mu__Request request = MU__REQUEST__INIT;
	Mu__Reply *reply = NULL;

	ask.config = &no_config;
	ask.has_adopt = true;
	ask.adopt = true;
	ask.has_plan_only = true;
	ask.plan_only = true;
	request.ask_case = MU__REQUEST__ASK_RECONFIGURE;
	request.reconfigure = &ask;
	int code = cli_ask_done(c, &request, &reply, err);

	if (code == MU_EPERM)
		mu_wrap(err, "only root and SlurmUser can run muster adopt");
	if (code)
		return code;
	if (!reply->adoption) {
		mu_fail(err, MU_EPROTO, "the controller's reply has no feature version");
		return MU_EPROTO;
	}
	if (reply->adoption->new_feature_version < MU_LEVEL)
		note_earlier_leader(reply->adoption);
	*ret = reply->adoption;
	return 0;
}

static bool is_finished(const Mu__Adoption *status)
{
	return status->feature_version >= status->new_feature_version;
}

/* An administrator's hold does not end by itself. --plan waits only for what does so within seconds. */
static bool is_worth_waiting(const struct options *options, const Mu__Adoption *status)
{
	if (is_finished(status) || status->held)
		return false;
	return status->undecided || !options->plan;
}

static bool has_obstacle(const Mu__Adoption *status, const char *obstacle)
{
	for (size_t i = 0; status && i < status->n_obstacle; i++)
		if (strcmp(status->obstacle[i], obstacle) == 0)
			return true;
	return false;
}

/* BEFORE may be NULL. */
static void print_new_obstacles(const Mu__Adoption *status, const Mu__Adoption *before)
{
	progress_pause();
	for (size_t i = 0; i < status->n_obstacle; i++)
		if (!has_obstacle(before, status->obstacle[i]))
			(void)fprintf(stderr, "Waiting: %s.\n", status->obstacle[i]);
	progress_resume();
}

static int await_status(struct cli *c, const struct options *options, Mu__Adoption **ret, struct mu_err *err)
{
	int64_t until_msec = cli_mono_msec() + PATIENCE_MSEC;
	const Mu__Adoption *printed = NULL;
	Mu__Adoption *status = NULL;

	for (;;) {
		int code = fetch_status(c, &status, err);

		if (code)
			return code;
		if (!is_worth_waiting(options, status) || cli_mono_msec() >= until_msec)
			break;
		if (!status->undecided) {
			print_new_obstacles(status, printed);
			printed = status;
		}
		clock_sleep_msec(RETRY_MSEC);
	}
	*ret = status;
	return 0;
}

int muster_adopt(struct cli *c, size_t count, char **words)
{
	struct options options = {0};
	struct mu_err err = {0};
	Mu__Adoption *status = NULL;

	if (!parse_options(count, words, &options)) {
		cli_error(c, "usage: muster adopt [--plan|--apply] [--json]");
		return 1;
	}
	progress_begin("Waiting for the feature version to rise");
	int code = await_status(c, &options, &status, &err);

	progress_end();
	if (code)
		return cli_failed(c, &err);
	if (options.json)
		(void)cli_model_messages(c, "adoptions", (void *[]){status}, 1);
	else if (is_finished(status))
		printf("The cluster has feature version %u, that of Muster %s.\n", status->feature_version,
		       status->new_release);
	for (size_t i = 0; i < status->n_obstacle; i++)
		cli_error(c, "the feature version is still %u: %s", status->feature_version,
			  status->obstacle[i]);
	return is_finished(status) ? 0 : 1;
}
