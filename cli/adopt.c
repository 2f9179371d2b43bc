/* cli/adopt.c: see adopt.h. The leader decides everything; see log/ctld/policy/adoption.h. */
#include "cli/adopt.h"

#include <string.h>

#include "cli/client/ask.h"
#include "cli/client/failure.h"
#include "cli/client/message.h"
#include "cli/format/model.h"
#include "cli/scontrol/scontrol.h"
#include "log/client/progress.h"
#include "log/os/clock.h"
#include "proto/schema/version.h"

enum { RETRY_MSEC = 300, PATIENCE_MSEC = 120000, LINE_WIDTH = 100, INDENT = 4 };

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

static int send_request(struct cli *c, Mu__ReconfigureAsk *ask, bool plan_only, Mu__Reply **ret,
			struct mu_err *err)
{
	Mu__Request request = MU__REQUEST__INIT;

	ask->has_adopt = ask->adopt = ask->has_plan_only = true;
	ask->plan_only = plan_only;
	request.ask_case = MU__REQUEST__ASK_RECONFIGURE;
	request.reconfigure = ask;
	return cli_ask_done(c, &request, ret, err);
}

/* After an election, the leader needs up to a heartbeat interval to hear from all daemons. */
static Mu__Adoption *fetch_plan(struct cli *c, Mu__ReconfigureAsk *ask, struct mu_err *err)
{
	int64_t until_msec = cli_mono_msec() + PATIENCE_MSEC;
	Mu__Reply *reply = NULL;
	int code = 0;

	progress_begin("Waiting for the daemons to report their release");
	while (!(code = send_request(c, ask, true, &reply, err)) && reply->adoption &&
	       reply->adoption->undecided && cli_mono_msec() < until_msec)
		clock_sleep_msec(RETRY_MSEC);
	progress_end();
	if (code == MU_EPERM)
		(void)mu_wrap(err, "only root and SlurmUser can adopt a release");
	if (code)
		return NULL;
	if (!reply->adoption || reply->adoption->new_feature_version < MU_LEVEL) {
		(void)mu_fail(err, MU_EVERSION,
			      "the leading controller runs an earlier release; install " MU_VERSION
			      " on all controllers, and restart musterd");
		return NULL;
	}
	return reply->adoption;
}

static bool is_due(const Mu__Adoption *plan)
{
	return plan->feature_version < plan->new_feature_version;
}

static void print_wrapped(const char *text)
{
	size_t column = 0;

	while (*text) {
		size_t len = strcspn(text, " ");

		if (column && column + 1 + len > LINE_WIDTH) {
			putchar('\n');
			column = 0;
		}
		column += (size_t)printf("%*s%.*s", column ? 1 : INDENT, "", (int)len, text);
		text += len + strspn(text + len, " ");
	}
	putchar('\n');
}

static void print_plan(const Mu__Adoption *plan)
{
	if (!is_due(plan)) {
		printf("The cluster has adopted Muster %s already.\n", plan->new_release);
		return;
	}
	printf(
	    "The cluster behaves as Muster %s did. Adopting %s raises its feature version from %u to %u.\n",
	    plan->release, plan->new_release, plan->feature_version, plan->new_feature_version);
	printf("After that, only a restored backup can take it back.\n\n");
	if (plan->n_change)
		printf("What changes for this cluster:\n");
	else
		printf("No setting or result that this cluster uses changes.\n");
	for (size_t i = 0; i < plan->n_change; i++) {
		printf("  %s\n", plan->change[i]->topic);
		print_wrapped(plan->change[i]->text);
	}
	if (plan->n_obstacle)
		printf("More may be listed when all daemons have reported.\n");
	(void)fflush(stdout);
}

/* Returns the exit code. */
static int act(struct cli *c, const struct options *options, Mu__ReconfigureAsk *ask,
	       const Mu__Adoption *plan)
{
	struct mu_err err = {0};

	for (size_t i = 0; i < plan->n_warning; i++)
		cli_warning(c, "%s", plan->warning[i]);
	for (size_t i = 0; i < plan->n_obstacle; i++)
		cli_error(c, "cannot adopt %s: %s", plan->new_release, plan->obstacle[i]);
	if (plan->n_obstacle)
		return 1;
	if (options->plan || !is_due(plan))
		return 0;
	if (!options->apply) {
		cli_error(c, "nothing was adopted; add --apply to adopt %s, or --plan to only see this list",
			  plan->new_release);
		return 1;
	}
	if (send_request(c, ask, false, NULL, &err)) {
		cli_error(c, "%s; muster adopt --plan shows whether %s was adopted", err.text,
			  plan->new_release);
		return 1;
	}
	if (!options->json)
		printf("\nThe cluster has adopted Muster %s.\n", plan->new_release);
	return 0;
}

int muster_adopt(struct cli *c, size_t count, char **words)
{
	Mu__ReconfigureAsk ask = MU__RECONFIGURE_ASK__INIT;
	struct options options = {0};
	struct mu_err err = {0};

	if (!parse_options(count, words, &options)) {
		cli_error(c, "usage: muster adopt --plan|--apply [--json]");
		return 1;
	}
	Mu__Adoption *plan = scontrol_read_config(c, &ask, &err) ? NULL : fetch_plan(c, &ask, &err);

	if (!plan)
		return cli_failed(c, &err);
	if (options.json)
		(void)cli_model_messages(c, "adoptions", (void *[]){plan}, 1);
	else
		print_plan(plan);
	return act(c, &options, &ask, plan);
}
