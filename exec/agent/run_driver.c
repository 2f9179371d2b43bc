/* exec/agent/run_driver.c: see run_driver.h. */
#include "exec/agent/run_driver.h"

#include <sys/param.h>

#include "exec/agent/absent_holder.h"
#include "exec/agent/step_lead.h"
#include "exec/agent/agent_suspend.h"
#include "exec/agent/job_signals.h"
#include "exec/agent/launch/agent_mail.h"
#include "exec/agent/launch/agent_shm.h"
#include "exec/agent/launch/agent_spare.h"
#include "exec/agent/launch/burst.h"
#include "exec/agent/launch/cgroup_pool.h"
#include "exec/agent/launch/job_cgroup.h"
#include "exec/agent/launch/spool_pool.h"
#include "exec/agent/run_programs.h"
#include "exec/agent/run_start.h"
#include "exec/agent/run_stop.h"
#include "exec/agent/runtime/attempt_record.h"
#include "exec/cgroup/cgroup_base.h"
#include "exec/common/spool.h"
#include "log/os/diag.h"
#include "proto/value/states.h"

enum { DECISIONS_MAX = 64 }; /* for one run in one turn; its whole life takes about 25 */

/* ---- observing ---- */

/* Looking up keys is slow, and most runs are in a phase that needs none. */
static bool needs_configuration(const struct agent_attempt *t)
{
	Mu__RunPhase phase = t->record->phase;

	if (phase == RUN_PHASE(CLEANING) || phase == RUN_PHASE(EPILOG))
		return t->facts.work.state >= RUN_WORK_DONE;
	return phase == RUN_PHASE(ACCEPTED) || phase == RUN_PHASE(CHECKING);
}

/* SPANK plugins run with the Prolog and the Epilog, even if no such program is configured. */
static void observe_configuration(const struct agent *a, struct run_facts *facts)
{
	facts->has_prolog = *mu_conf_text(a->live, MU_KEY_Prolog) || mu_conf_MusterSpank(a->live);
	facts->has_epilog = *mu_conf_text(a->live, MU_KEY_Epilog) || mu_conf_MusterSpank(a->live);
	facts->has_health_check = *mu_conf_HealthCheckProgram(a->live);
}

static void observe_script(const struct agent_step *s, struct run_facts *facts)
{
	facts->script = step_has_ended(&s->record) ? RUN_SCRIPT_ENDED : RUN_SCRIPT_RUNNING;
	if (step_has_ended(&s->record))
		facts->script_end = s->end;
}

/* The srun of a heterogeneous step reports one cause for all components, which can have different limits. */
static bool hit_job_limit(const struct agent_attempt *t, const struct agent_step *s)
{
	bool has_other_limit = s->order->own_limit_sec || s->order->limit_was_updated ||
			       (agent_step_is_lead(s) && t->order->n_het);

	return step_has_ended(&s->record) && s->end->cause == END_TIME_LIMIT && !has_other_limit;
}

static void observe(const struct agent *a, struct agent_attempt *t)
{
	struct run_facts *facts = &t->facts;
	int32_t derived = MAX(t->record->derived_code, t->order->derived_code);
	bool knows_all_steps = t->order->batch_host && !t->order->het_offset;

	if (needs_configuration(t))
		observe_configuration(a, facts);
	facts->has_live_steps = t->steps_live > 0;
	if (facts->has_live_steps)
		facts->live_step_usec = exe_boot_usec();
	if (facts->holder.state == RUN_HOLDER_ABSENT)
		absent_holder_note_result(t);
	for (const struct agent_step *s = t->step; s; s = s->next) {
		if (hit_job_limit(t, s))
			facts->step_hit_job_limit = true;
		if (s->order->step == MU_STEP_BATCH)
			observe_script(s, facts);
		else if (step_has_ended(&s->record) && knows_all_steps)
			derived = MAX(derived, s->end->exit_code);
	}
	struct run_exit status = run_exit_status(t->record, facts);

	t->codes = (struct agent_codes){status.code, status.signal, derived};
}

/* ---- acting ---- */

static void do_warn(struct agent *a, struct agent_attempt *t)
{
	job_signals_warn(t);
}

static void do_report_limit(struct agent *a, struct agent_attempt *t)
{
	t->facts.limit_report_usec = exe_boot_usec();
}

static void (*const actions[])(struct agent *a, struct agent_attempt *t) = {
    [RUN_DO_PROLOG] = run_do_prolog, [RUN_DO_LAUNCH] = run_do_launch,	      [RUN_DO_ADOPT] = run_do_adopt,
    [RUN_DO_CLEAN] = run_do_clean,   [RUN_DO_EPILOG] = run_do_epilog,	      [RUN_DO_CHECK] = run_do_check,
    [RUN_DO_REMOVE] = run_do_remove, [RUN_DO_FOLLOW] = run_do_follow,	      [RUN_DO_SIGNAL] = run_do_signal,
    [RUN_DO_WARN] = do_warn,	     [RUN_DO_REPORT_LIMIT] = do_report_limit, [RUN_DO_STOP] = run_do_stop,
    [RUN_DO_KILL] = run_do_kill,
};

static void take_record(struct agent_attempt *t, const Mu__AttemptRecord *next)
{
	if (next->ending && !t->record->ending && t->facts.holder.state == RUN_HOLDER_ABSENT)
		diag_info("job %u: its salloc or srun has not reconnected", t->order->job);
	if (next->ending && !t->record->ending)
		diag_info("job %u run %u: terminating: %s", t->order->job, t->order->attempt,
			  mu_end_cause_word(next->end_cause));
	if (next->phase != t->record->phase)
		t->facts.work = (struct run_work){0};
	*t->record = *next;
}

static void advance(struct agent *a, struct agent_attempt *t, int64_t now_usec)
{
	bool is_stored = true;

	if (run_has_ended(t->record))
		return;
	for (int i = 0; i < DECISIONS_MAX; i++) {
		struct run_plan plan;

		observe(a, t);
		run_next(t->record, &t->facts, now_usec, &plan);
		if (plan.has_changed) {
			take_record(t, &plan.record);
			is_stored = false;
			continue;
		}
		if (plan.action == RUN_DO_NOTHING)
			break;
		if (!is_stored)
			agent_attempt_save(t, false);
		is_stored = true;
		actions[plan.action](a, t);
	}
	if (run_has_ended(t->record))
		agent_shm_after(a, t);
	if (!is_stored)
		agent_attempt_save(t, false);
}

/* Each further try waits for processes to die, and a hung mount can hold those of hundreds of jobs. */
static bool is_slow_to_clean(const struct agent_attempt *t)
{
	return t->record->phase == RUN_PHASE(CLEANING) && t->facts.work.state == RUN_WORK_BUSY;
}

void run_advance(struct agent *a, struct agent_attempt *t)
{
	if (!is_slow_to_clean(t))
		advance(a, t, exe_boot_usec());
}

/* ---- the turn ---- */

static void give_turns(struct agent *a)
{
	struct agent_attempt *t;

	for (int i = 0; i < BURST_STARTS_AT_ONCE && (t = burst_next_turn(a)); i++) {
		t->turn = TURN_GIVEN;
		agent_attempt_continue(t, RUN_PHASE(WAITING));
		run_advance(a, t);
	}
}

static void serve_timers(struct agent *a, struct agent_attempt *t, int64_t now_usec)
{
	agent_attempt_save_timer(t, now_usec);
	if (now_usec >= t->step_retry_boot_usec)
		t->step_retry_boot_usec = 0;
	if (t->freeze_boot_usec && now_usec >= t->freeze_boot_usec)
		agent_suspend_apply(a, t);
	if (agent_mail_due(t) <= now_usec)
		agent_mail_timer(a, t, now_usec);
	if (agent_spare_due(t) <= now_usec)
		agent_spare_timer(t, now_usec);
	step_leads_advance(t);
}

void run_driver_turn(struct agent *a)
{
	struct agent_attempt *slow = NULL;
	int64_t now_usec = exe_boot_usec();

	for (struct agent_attempt *t = a->attempt; t; t = t->next) {
		serve_timers(a, t, now_usec);
		if (!is_slow_to_clean(t))
			advance(a, t, now_usec);
		else if (!slow || t->facts.work.retry_usec < slow->facts.work.retry_usec)
			slow = t;
	}
	if (slow)
		advance(a, slow, now_usec);
	give_turns(a); /* These can reuse what the ended runs have just left. */
	agent_spare_jobs_timer(now_usec);
	cgroup_pool_timer(now_usec);
	job_cgroup_timer(a, now_usec);
	spool_pool_timer(a, now_usec);
	if (!a->attempt)
		exe_cgroup_base_close();
}

static void wake_by(int64_t *due_usec, int64_t timer_usec)
{
	if (timer_usec && timer_usec < *due_usec)
		*due_usec = timer_usec;
}

int64_t run_driver_due(struct agent *a)
{
	int64_t due_usec = RUN_NEVER, now_usec = exe_boot_usec();

	if (burst_next_turn(a))
		return now_usec;
	wake_by(&due_usec, agent_spare_jobs_due());
	wake_by(&due_usec, cgroup_pool_due());
	wake_by(&due_usec, spool_pool_due());
	for (struct agent_attempt *t = a->attempt; t; t = t->next) {
		struct run_plan plan;

		if (run_has_ended(t->record))
			continue;
		observe(a, t);
		run_next(t->record, &t->facts, now_usec, &plan);
		if (plan.has_changed || plan.action != RUN_DO_NOTHING)
			return now_usec;
		wake_by(&due_usec, plan.wake_usec);
		wake_by(&due_usec, t->step_retry_boot_usec);
		wake_by(&due_usec, t->replace_boot_usec);
		wake_by(&due_usec, t->freeze_boot_usec);
		wake_by(&due_usec, agent_mail_due(t));
		wake_by(&due_usec, step_leads_due(t));
		wake_by(&due_usec, agent_spare_due(t));
	}
	return due_usec;
}
