/* sched/job/reported_result.c: applies ResultReported. It is the user's word, like the same message to the node's agent,
 * so it releases no resources and blames no node. */
#include "proto/base/min_max.h"
#include "proto/value/step_state.h"
#include "proto/value/task_failure.h"
#include "sched/fault/end_record.h"
#include "sched/job/evolve_attempt.h"
#include "sched/job/step_parts.h"
#include "sched/record/handlers.h"
#include "sched/record/signals.h"
#include "sched/state/digest.h"

enum { REPORT_BYTES_MAX = 4096, SIGNAL_MAX = 127 };
/* An earlier End lowers the bill, so the user's word counts only for the usual wait for an agent. */
enum { WAITED_USEC_MAX = 20000000 };

static bool is_valid(const Mu__ResultReported *report)
{
	if ((uint32_t)report->exit_code > UINT8_MAX || (uint32_t)report->exit_signal > SIGNAL_MAX)
		return false;
	if (report->span_usec < 0 || report->waited_usec < 0 || report->step >= MU_STEP_BATCH)
		return false;
	return mu__result_reported__get_packed_size(report) <= REPORT_BYTES_MAX;
}

/* The agent may have gone before it reported its newest step. */
static bool follows_reported_step(struct sch_ev *ev, const struct sch_job *j, uint32_t step)
{
	const Mu__StepRow *previous = step ? sch__step_row(ev->st, j, j->attempt, step - 1, ev->arena) : NULL;

	return !step || (previous && previous->node_list);
}

/* The end of a job is no cause here, because the job still runs. The signal of its grace time is one. */
static uint32_t step_cause(const struct sch_job *j, const Mu__ResultReported *report)
{
	uint32_t cause = report->cause;

	if (cause == END_PREEMPT && j->run->preempt_end_usec)
		return cause;
	return cause == END_CANCEL || cause == END_TIME_LIMIT || cause == END_OOM ? cause : END_NONE;
}

static int end_step(struct sch_ev *ev, struct sch_job *j, const Mu__ResultReported *report)
{
	const Mu__StepRow *stored = sch__step_row(ev->st, j, j->attempt, report->step, ev->arena);
	const Mu__TaskFailure *first = report->first_failure;
	Mu__StepRow row = MU__STEP_ROW__INIT;

	if (stored && mu_job_state_ended(stored->state))
		return 0;
	if (stored)
		row = *stored;
	else if (!follows_reported_step(ev, j, report->step))
		return mu_fail(&ev->err, MU_EINVAL, "Job %u has no step %u", j->id, report->step);
	else /* The node fills in the rest when it returns. */
		SCH_SET(&row, start_usec, MU_MAX(j->start_usec, ev->now - report->span_usec));
	bool is_past = row.start_usec <= ev->now - report->span_usec;
	uint32_t cause = step_cause(j, report);

	SCH_SET(&row, step, report->step);
	SCH_SET(&row, end_usec,
		is_past ? row.start_usec + report->span_usec : MU_MAX(row.start_usec, ev->now));
	SCH_SET(&row, state, mu_step_end_state(cause, report->exit_code || report->exit_signal));
	/* Tasks often exit with an error when the signal has killed their peers. */
	SCH_SET(&row, interrupted, cause != END_NONE && cause != END_OOM && report->exit_signal);
	SCH_SET(&row, exit_code, report->exit_code);
	SCH_SET(&row, exit_signal, report->exit_signal);
	SCH_SET(&row, tasks_started, false);
	SCH_SET(&row, result_of_srun, true);
	row.usage = report->usage;
	if (first)
		mu_task_failure_note(&row.first_failure, first->task, first->node,
				     first->exit_code & UINT8_MAX, first->exit_signal & SIGNAL_MAX,
				     ev->arena);
	sch__step_put(ev->st, j, j->attempt, &row);
	/* The agent then frees the step's CPUs at its return, and does not wait for srun. */
	sch__signal_send(ev, j->run, 0, 0, &report->step);
	sch__touch(ev->st, &j->rec);
	return 0;
}

/* When the job's command ended, but not before any of its steps. */
static int64_t job_end_usec(struct sch_ev *ev, const struct sch_job *j, const Mu__ResultReported *report)
{
	int64_t end_usec = ev->now - MU_MIN(report->waited_usec, (int64_t)WAITED_USEC_MAX);
	int64_t steps_usec = sch__steps_last_usec(ev->st, j);

	return MU_MAX(end_usec, steps_usec);
}

static int end_job(struct sch_ev *ev, struct sch_job *j, const Mu__ResultReported *report)
{
	enum sch_end_cause cause =
	    report->exit_code || report->exit_signal ? SCH_END_FAILED : SCH_END_COMPLETED;

	if (sch__job_is_batch(ev->st, j) || j->het_offset)
		return mu_fail(&ev->err, MU_EINVAL, "Job %u does not end with an salloc or srun", j->id);
	if (report->exit_signal == SCH_OOM_SIGNAL)
		cause = SCH_END_OUT_OF_MEMORY;
	j->run->exit_code = report->exit_code;
	j->run->exit_signal = report->exit_signal;
	sch__job_ending(ev, j, sch__prevailing_cause(ev->st, j, cause));
	sch__job_backdate_end(ev, j, job_end_usec(ev, j, report));
	sch__job_settle(ev, j);
	return 0;
}

int sch__evolve_result_reported(struct sch_ev *ev)
{
	const Mu__ResultReported *report = ev->event->result_reported;
	struct sch_job *j = sch__job(ev->st, report->job);

	ev->job = report->job;
	if (!j)
		return sch__refuse(&ev->err, MU_EJOBID);
	if (!ev->author->operator_ && ev->author->uid != j->who->uid)
		return sch__refuse(&ev->err, MU_EPERM);
	if (!is_valid(report))
		return mu_fail(&ev->err, MU_EINVAL, "The reported result of job %u is out of range", j->id);
	if (!sch__lives(j) || report->attempt != j->attempt || j->errands & SCH_ERRAND(BOOT))
		return sch__refuse(&ev->err, MU_EALREADYDONE);
	return report->has_step ? end_step(ev, j, report) : end_job(ev, j, report);
}
