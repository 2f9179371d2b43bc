/* cli/client/agent_wait.c: see agent_wait.h. */
#include "cli/client/agent_wait.h"

#include <poll.h>

#include "cli/client/ask.h"
#include "cli/client/message.h"
#include "cli/client/query.h"

enum {
	PAUSE_MSEC = 100,
	HEARD_MSEC = 30000, /* longer than the controllers take to miss a heartbeat by default */
	LONGEST_MSEC = 900000,
};

/* True also if no controller answers. */
static bool job_runs_on(struct cli *c, struct cli_job *job, const char *node)
{
	struct mu_err err = {0};
	int rc = cli_job_ask(c, job, 2, 0, &err);

	return !cli_job_is_gone(job, rc, node);
}

static bool controllers_hear(struct cli *c, const char *node)
{
	Mu__Query query = cli_query_for(MU__WHAT__WHAT_NODES);
	struct mu_err err = {0};
	char *name = (char *)node;
	Mu__NodeRow *row = NULL;

	query.node = &name;
	query.n_node = 1;
	if (cli_query_one(c, &query, &mu__node_row__descriptor, (void **)&row, &err) || !row)
		return false;
	return row->heard_usec == 0;
}

bool cli_agent_wait(struct cli *c, struct cli_job *job, const char *node, struct cli_agent_wait *wait)
{
	struct pollfd stop = {c->stop ? *c->stop : -1, POLLIN, 0};
	int64_t now = cli_mono_msec();

	if (poll(&stop, 1, PAUSE_MSEC) > 0 || !job_runs_on(c, job, node))
		return false;
	if (!wait->since_msec) {
		wait->since_msec = wait->missed_msec = now;
		if (!c->quiet)
			cli_say(c, "The agent on %s is not responding; waiting for it", node);
	}
	if (!controllers_hear(c, node))
		wait->missed_msec = now;
	wait->is_unreachable = now - wait->missed_msec >= HEARD_MSEC;
	return !wait->is_unreachable && now - wait->since_msec < LONGEST_MSEC;
}
