/* exec/agent/prog_end.c: acts on the exit of a site program. */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <sys/wait.h>

#include "exec/agent/runtime/agent.h"
#include "exec/agent/agent_attempt.h"
#include "exec/agent/launch/agent_errand.h"
#include "exec/agent/launch/agent_lost.h"
#include "exec/agent/launch/agent_prog.h"
#include "exec/agent/launch/run_health.h"
#include "exec/agent/runtime/attempt_record.h"
#include "exec/agent/prog_end.h"
#include "log/os/diag.h"

/* A job's options can make a plugin crash, so that drains no node. */
static void end_prolog(struct agent *a, struct agent_attempt *t, const struct agent_prog *p, bool good,
		       const char *detail)
{
	if (p->job_at_fault && t->phase == EXE_STARTING)
		agent_attempt_fail(a, t, MU_FAILURE_PLUGIN, detail);
	agent_attempt_prolog_ended(a, t, good || p->job_at_fault, detail);
}

void agent_prog_finished(struct agent *a, struct agent_prog *p, bool good, int status, const char *detail)
{
	struct agent_attempt *t = p->job ? agent_attempt_find(a, p->job, p->attempt) : NULL;
	if (!good)
		diag_error("%s%s%s", detail, p->job ? ", for job " : "",
			   p->job ? mu_arena_printf(&p->arena, "%u", p->job) : "");
	if (p->errand)
		agent_errand_ended(a, p->errand, WIFEXITED(status) ? WEXITSTATUS(status) : !good,
				   WIFSIGNALED(status) ? WTERMSIG(status) : 0, good ? NULL : detail);
	else if (p->lost)
		agent_lost_ended(p->lost, good);
	else if (t && p->kind == AGENT_PROLOG)
		end_prolog(a, t, p, good, detail);
	else if (t && p->kind == AGENT_EPILOG)
		agent_attempt_epilog_ended(a, t, good || p->job_at_fault, detail);
	else if (t && p->kind == AGENT_REMOVE) {
		t->prog_running = false;
		agent_attempt_settle(a, t);
	} else if (t && p->kind == AGENT_CLEAR) {
		t->clearing--;
		agent_attempt_settle(a, t);
	} else if (t && p->kind == AGENT_HEALTH) {
		run_health_ended(a, t, good);
		agent_attempt_settle(a, t);
	} else if (!p->job && p->kind == AGENT_HEALTH)
		run_health_ended(a, NULL, good);
}
