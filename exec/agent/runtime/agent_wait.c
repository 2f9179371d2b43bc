/* exec/agent/runtime/agent_wait.c: see agent_wait.h. */
#include "exec/agent/runtime/agent_wait.h"

#include <string.h>
#include <unistd.h>

#include "log/client/client.h"
#include "log/os/daemon.h"
#include "log/os/diag.h"

enum { PAUSE_STEP_MSEC = 500, PAUSE_MAX_MSEC = 5000 };

static struct mu_err last_cause;
static unsigned pause_msec;

void agent_wait_report(const struct mu_err *cause)
{
	bool unreachable = client_is_unreachable(cause->code);

	if (unreachable ? !client_is_unreachable(last_cause.code) : strcmp(cause->text, last_cause.text) != 0)
		diag_error("%s", cause->text);
	last_cause = *cause;
	if (daemon_is_starting())
		diag_error("the node is not in service yet; the agent (process %d) keeps running and trying",
			   getpid());
	daemon_ready(unreachable || cause->cause == MU_CAUSE_KEY_TAKEN ? 0 : 1);
}

void agent_wait_end(void)
{
	last_cause = (struct mu_err){0};
	pause_msec = 0;
}

unsigned agent_wait_pause_msec(void)
{
	if (pause_msec < PAUSE_MAX_MSEC)
		pause_msec += PAUSE_STEP_MSEC;
	return pause_msec;
}
