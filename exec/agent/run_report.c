/* exec/agent/run_report.c: see run_report.h. */
#include "exec/agent/run_report.h"

#include <assert.h>
#include <string.h>
#include <sys/param.h>

#include "exec/agent/absent_holder.h"
#include "exec/agent/agent_gpu.h"
#include "exec/agent/gpu_errors.h"
#include "exec/agent/launch/agent_launch.h"
#include "exec/agent/launch/agent_mail.h"
#include "exec/agent/launch/run_gpus.h"
#include "exec/agent/launch/run_progress.h"
#include "exec/agent/runtime/run_failure.h"
#include "exec/common/shepherd.h"
#include "exec/common/spool.h"
#include "log/os/diag.h"
#include "proto/value/states.h"

/* A row that is already on its way is repeated, which does no harm. */
static void add_steps(struct agent *a, struct agent_attempt *t, Mu__AttemptEnded *report)
{
	Mu__StepRow row;
	size_t count = 1;

	for (const struct agent_step *s = t->step; s; s = s->next)
		count++;
	report->step = mu_arena_alloc(&t->arena, count * sizeof(Mu__StepRow *));
	for (const struct agent_step *s = t->step; s; s = s->next) {
		if (s->logged == STEP_ROW_ENDED || !step_has_ended(&s->record))
			continue;
		if (s->order->step == MU_STEP_BATCH)
			agent_end_with_job(t, s->order, s->end);
		agent_step_row(a, s, &row);
		report->step[report->n_step++] = mu_arena_dup(&t->arena, &row, sizeof row);
	}
}

/* It ends with the job's work, although an agent that was away closes it later. */
static void add_extern_step(struct agent *a, struct agent_attempt *t, Mu__AttemptEnded *report)
{
	int64_t last_usec = 0;
	Mu__StepRow row;

	if (!agent_extern_row(a, t, true, &row))
		return;
	for (size_t i = 0; i < report->n_step; i++)
		last_usec = MAX(last_usec, report->step[i]->end_usec);
	if (t->facts.script == RUN_SCRIPT_ENDED && last_usec >= row.start_usec)
		row.end_usec = last_usec;
	report->step[report->n_step++] = mu_arena_dup(&t->arena, &row, sizeof row);
}

static void add_script_status(const Mu__StepEnd *end, Mu__AttemptEnded *report)
{
	report->exit_code = end->exit_code;
	report->exit_signal = end->exit_signal;
	if (end->cause != END_NONE && report->cause == END_JOB_OVER)
		report->cause = end->cause;
	report->detail = end->detail;
	report->span_usec = end->span_usec;
	report->oom_kills = end->usage ? end->usage->oom_kills : 0;
}

static void add_holder_status(struct run_exit status, Mu__AttemptEnded *report)
{
	report->exit_code = status.code;
	report->exit_signal = status.signal;
	if (report->exit_signal == EXE_OOM_SIGNAL)
		report->cause = END_OOM;
}

Mu__AttemptEnded *run_report_describe_result(struct agent *a, struct agent_attempt *t)
{
	Mu__AttemptEnded *report = mu_arena_alloc(&t->arena, sizeof *report);

	assert(run_is_ending(t->record));
	mu__attempt_ended__init(report);
	report->has_job = report->has_attempt = report->has_batch = report->has_cause = true;
	report->has_exit_code = report->has_exit_signal = report->has_span_usec = true;
	report->has_oom_kills = report->has_released = true;
	report->job = t->order->job;
	report->attempt = t->order->attempt;
	report->node = a->node;
	report->batch = t->order->batch_host;
	report->cause = t->record->end_cause;
	report->span_usec = exe_boot_usec() - t->record->begin_mono_usec;
	if (t->facts.script == RUN_SCRIPT_ENDED)
		add_script_status(t->facts.script_end, report);
	else if (report->batch && !t->order->het_offset &&
		 (report->cause == END_NONE || report->cause == END_JOB_OVER))
		add_holder_status(run_exit_status(t->record, &t->facts), report);
	absent_holder_describe_end(t, report);
	if (!report->detail && t->record->ended)
		report->detail = t->record->ended->detail;
	report->drain = t->record->drain;
	run_failure_describe(t, t->facts.script_end, report);
	add_steps(a, t, report);
	return report;
}

static Mu__AttemptEnded *describe_end(struct agent *a, struct agent_attempt *t, bool released)
{
	Mu__AttemptEnded *report = run_report_describe_result(a, t);

	report->released = released;
	report->gpu_fault = gpu_health_run_fault(a, agent_gpu_health(a), t);
	gpu_errors_judge(t);
	report->gpu_error = t->record->gpu_error;
	report->link_error = t->record->link_error;
	report->xids = t->record->xids;
	run_progress_describe_end(t, report);
	add_extern_step(a, t, report);
	return report;
}

static bool has_new_drain(const struct agent_attempt *t)
{
	return t->record->drain && (!t->early->drain || strcmp(t->early->drain, t->record->drain) != 0);
}

void run_report_early(struct agent *a, struct agent_attempt *t)
{
	if (t->early && !has_new_drain(t))
		return;
	t->early = describe_end(a, t, false);
	t->early_delivery = AGENT_UNSENT;
	agent_mail_end(a, t, t->early);
}

void run_report_final(struct agent *a, struct agent_attempt *t)
{
	Mu__AttemptEnded *report = describe_end(a, t, true);
	const char *detail = report->detail ? mu_arena_printf(&t->arena, ", %s", report->detail) : "";

	report->gpu_usage = run_gpus_usage(t, &t->arena);
	agent_mail_end(a, t, report);
	t->record->ended = report;
	diag_info("job %u run %u ended on this node: %s, exit %d:%d%s", report->job, report->attempt,
		  mu_end_cause_word(report->cause), report->exit_code, report->exit_signal, detail);
}

static Mu__TimeLimitReached *describe_limit(struct agent *a, const Mu__AttemptOrder *order,
					    struct mu_arena *arena)
{
	Mu__TimeLimitReached event = MU__TIME_LIMIT_REACHED__INIT;

	event.has_job = event.has_attempt = true;
	event.has_time_limit_sec = event.has_over_time_sec = event.has_suspended_usec = true;
	event.job = order->job;
	event.attempt = order->attempt;
	event.node = a->node;
	event.time_limit_sec = order->time_limit_sec;
	event.over_time_sec = order->over_time_sec;
	event.suspended_usec = order->suspended_usec;
	return mu_arena_dup(arena, &event, sizeof event);
}

void run_report_limits(struct agent *a, Mu__ReportAsk *report, struct mu_arena *arena)
{
	size_t room = AGENT_REPORT_BATCH - report->n_ended - report->n_steps - report->n_errand;

	report->time_limit = mu_arena_reserve(arena, room * sizeof(Mu__TimeLimitReached *));
	for (struct agent_attempt *t = a->attempt; t && report->n_time_limit < room; t = t->next) {
		if (t->facts.limit_report_usec == t->limit_sent_usec)
			continue;
		t->limit_sent_usec = t->facts.limit_report_usec;
		/* The run may have ended, or got more time, while the last report was on its way. */
		if (!t->record->ending && exe_boot_usec() >= run_deadline_usec(t->record))
			report->time_limit[report->n_time_limit++] = describe_limit(a, t->order, arena);
	}
}
