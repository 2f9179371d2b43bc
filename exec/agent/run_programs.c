/* exec/agent/run_programs.c: see run_programs.h. */
#include "exec/agent/run_programs.h"

#include <sys/wait.h>

#include "exec/agent/launch/agent_errand.h"
#include "exec/agent/launch/agent_lost.h"
#include "exec/agent/launch/agent_prog.h"
#include "exec/agent/launch/run_health.h"
#include "exec/agent/run_report.h"
#include "exec/agent/runtime/attempt_record.h"
#include "exec/agent/runtime/run_request.h"
#include "log/os/diag.h"
#include "proto/config/conf.h"

static void finish_work(struct agent_attempt *t, bool good, const char *detail)
{
	t->facts.work.state = good ? RUN_WORK_DONE : RUN_WORK_FAILED;
	if (!good && !t->record->ending) {
		diag_error("job %u run %u cannot be launched: %s", t->order->job, t->order->attempt, detail);
		run_set_end_detail(t, detail);
	}
}

/* If an earlier agent has started the program, this only waits for its status. */
static void start_program(struct agent *a, struct agent_attempt *t, enum agent_prog_kind kind,
			  enum mu_conf_key key)
{
	struct mu_err err = {0};
	bool is_running = false;
	int code = agent_prog_start(a, kind, t, mu_conf_stored(a->live, key), &is_running, &err);

	if (code)
		diag_error("job %u: %s", t->order->job, err.text);
	if (!is_running) {
		/* A health check that could not be started has found nothing. */
		finish_work(t, code == 0 || kind == AGENT_HEALTH, err.text);
		return;
	}
	t->facts.work.state = RUN_WORK_BUSY;
	if (kind != AGENT_PROLOG)
		run_report_early(a, t);
}

void run_do_prolog(struct agent *a, struct agent_attempt *t)
{
	start_program(a, t, AGENT_PROLOG, MU_KEY_Prolog);
}

void run_do_epilog(struct agent *a, struct agent_attempt *t)
{
	start_program(a, t, AGENT_EPILOG, MU_KEY_Epilog);
}

void run_do_check(struct agent *a, struct agent_attempt *t)
{
	start_program(a, t, AGENT_HEALTH, MU_KEY_HealthCheckProgram);
}

/* A job's options can make a plugin crash, so that drains no node. A plugin that cannot be loaded is left to self_check.h,
 * unless the job has run and would miss the plugin's epilog. */
static void run_program_finished(struct agent *a, struct agent_attempt *t, const struct agent_prog *p,
				 bool good, const char *detail)
{
	Mu__RunPhase phase = t->record->phase;

	/* Only the program's record shows the restart of a container, which keeps the host's boot ID. */
	if (p->program.state == PROGRAM_REBOOTED)
		t->facts.has_rebooted = true;
	if (p->kind == AGENT_PROLOG && phase == RUN_PHASE(PROLOG)) {
		if (p->job_at_fault || p->lacks_plugin)
			run_request_failure(t, p->lacks_plugin ? MU_FAILURE_PLUGIN_LOAD : MU_FAILURE_PLUGIN,
					    detail);
		finish_work(t, good || p->job_at_fault || p->lacks_plugin, detail);
	} else if (p->kind == AGENT_EPILOG && phase == RUN_PHASE(EPILOG)) {
		bool never_ran = p->lacks_plugin && t->record->failure == MU_FAILURE_PLUGIN_LOAD;

		finish_work(t, good || p->job_at_fault || never_ran, detail);
	} else if (p->kind == AGENT_HEALTH && phase == RUN_PHASE(CHECKING)) {
		finish_work(t, run_health_judge(a, good), detail);
	} else if ((p->kind == AGENT_CLEAR || p->kind == AGENT_REMOVE) && t->cleaners) {
		t->cleaners--;
		agent_attempt_continue(t, RUN_PHASE(CLEANING));
		agent_attempt_continue(t, RUN_PHASE(REMOVING));
	}
}

static void errand_finished(struct agent *a, struct agent_errand *errand, bool good, int status,
			    const char *detail)
{
	int exit_code = WIFEXITED(status) ? WEXITSTATUS(status) : !good;
	int exit_signal = WIFSIGNALED(status) ? WTERMSIG(status) : 0;

	agent_errand_ended(a, errand, exit_code, exit_signal, good ? NULL : detail);
}

void agent_prog_finished(struct agent *a, struct agent_prog *p, bool good, int status, const char *detail)
{
	struct agent_attempt *t = p->job ? agent_attempt_find(a, p->job, p->attempt) : NULL;

	if (!good && p->job)
		diag_error("%s, for job %u", detail, p->job);
	else if (!good)
		diag_error("%s", detail);
	if (p->errand)
		errand_finished(a, p->errand, good, status, detail);
	else if (p->lost)
		agent_lost_ended(p->lost, good);
	else if (t)
		run_program_finished(a, t, p, good, detail);
	else if (!p->job && p->kind == AGENT_HEALTH)
		run_health_periodic_ended(a, good);
}
