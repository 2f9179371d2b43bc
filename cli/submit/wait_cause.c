/* cli/submit/wait_cause.c: see wait_cause.h. */
#include "cli/submit/wait_cause.h"

#include <unistd.h>

#include "cli/client/message.h"
#include "cli/client/people.h"
#include "cli/history/why_json.h"
#include "proto/value/states.h"
#include "proto/value/why.h"

static void say_cause(struct cli *c, const Mu__WhyRow *why)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf remedy = {0};

	why_summary(why->job, why->wait, &text);
	cli_say(c, "%s", (const char *)text.data);
	if (mu_why_certain_remedy(why->wait, &remedy))
		cli_say(c, "What helps: %s", (const char *)remedy.data);
}

void cli_say_wait_cause(struct cli *c, const Mu__JobRow *job, uint32_t *told_reason)
{
	uint32_t reason = job->reason == REASON_Priority ? REASON_Resources : job->reason;
	Mu__Query query = MU__QUERY__INIT;
	const Mu__WhyRow *why;

	if (job->state != JOB_PENDING || reason == REASON_None || reason == *told_reason || c->quiet ||
	    !isatty(STDERR_FILENO))
		return;
	*told_reason = reason;
	query.has_no_periods = query.no_periods = true;
	if (why_fetch(c, job->id, &query, &why, &(struct mu_err){0}) || !why->wait)
		return;
	say_cause(c, why);
}

void cli_warn_if_never(struct cli *c, uint32_t job)
{
	Mu__Query query = MU__QUERY__INIT;
	const Mu__WhyRow *why;

	if (c->quiet || !isatty(STDERR_FILENO))
		return;
	query.has_slim = query.slim = true;
	unsigned timeout_sec = c->conf.message_timeout_sec;

	c->conf.message_timeout_sec =
	    1; /* The job is accepted, so a busy controller must not hold up the command. */
	int rc = why_fetch(c, job, &query, &why, &(struct mu_err){0});

	c->conf.message_timeout_sec = timeout_sec;
	if (!rc && why->wait && why->wait->never)
		say_cause(c, why);
}
