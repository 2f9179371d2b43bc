/* sched/job/run_outcome.c: see run_outcome.h. */
#include "sched/job/run_outcome.h"

#include "proto/base/min_max.h"
#include "proto/config/conf.h"
#include "sched/fault/node_loss.h"
#include "sched/fault/verdict.h"
#include "sched/job/evolve_attempt.h"
#include "sched/job/step_parts.h"
#include "sched/outcome.h"
#include "sched/state/queue.h"
#include "sched/state/recovery.h"
#include "sched/state/room.h"

enum { SIGNAL_KILL = 9, SIGNAL_TERM = 15 };
enum { CLOCK_ERROR_USEC = 3000000 }; /* allowed for when times of different hosts are compared */

struct inquiry {
	const struct sch_state *st;
	const struct sch_job *job;
	const struct sch_alloc *alloc; /* of the reporting node; NULL once it is released */
	const Mu__AttemptEnded *report;
	struct mu_arena *arena;
};

static const struct sch_alloc *alloc_of(const struct sch_state *st, const Mu__AttemptEnded *report)
{
	struct sch_job *j = sch__job(st, report->job);
	const struct sch_node *n = sch__node(st, report->node);

	return j && n ? sch__alloc_on(j, report->attempt, n) : NULL;
}

Mu__RunBasis sch__run_basis(const struct sch_state *st, const Mu__AttemptEnded *report)
{
	const struct sch_job *j = sch__job(st, report->job);
	const struct sch_alloc *a = alloc_of(st, report);
	Mu__RunBasis basis = MU__RUN_BASIS__INIT;

	if (!j || !j->run)
		return basis;
	SCH_SET(&basis, attempt, j->attempt);
	SCH_SET(&basis, state, sch__lives(j) ? JOB_RUNNING : j->state);
	SCH_SET(&basis, end_cause, j->run->end_cause);
	SCH_SET(&basis, start_usec, j->start_usec);
	SCH_SET(&basis, preempt_end_usec, j->run->preempt_end_usec);
	SCH_SET(&basis, allocated, a && report->attempt == j->attempt && !sch__is_left(j, a));
	SCH_SET(&basis, lost, a && a->lost);
	SCH_SET(&basis, confirmed, a && a->confirmed);
	return basis;
}

bool sch__reports_script(const struct sch_job *j, const Mu__AttemptEnded *report)
{
	return report->batch && report->attempt == j->attempt && !j->het_offset && j->run &&
	       j->run->alloc_count && sch__same(sch__text(j->run->batch_host), report->node);
}

/* ---- the report's own cause ---- */

static bool lists_code(const struct sch_state *st, enum mu_conf_key key, int32_t code)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits codes = {0};

	return !mu_bits_parse(&codes, mu_conf_text(sch__conf(st), key), UINT8_MAX) &&
	       mu_bits_test(&codes, (uint32_t)code);
}

static enum sch_end_cause exit_cause(const struct inquiry *q)
{
	const Mu__AttemptEnded *report = q->report;

	if (report->oom_kills)
		return SCH_END_OUT_OF_MEMORY;
	if (!report->exit_code && !report->exit_signal)
		return SCH_END_COMPLETED;
	if (report->exit_signal || !sch__job_requeues(q->st, q->job))
		return SCH_END_FAILED;
	if (lists_code(q->st, MU_KEY_RequeueExitHold, report->exit_code))
		return SCH_END_EXIT_CODE_HOLD;
	return lists_code(q->st, MU_KEY_RequeueExit, report->exit_code) ? SCH_END_EXIT_CODE : SCH_END_FAILED;
}

static enum sch_end_cause reported_cause(const struct inquiry *q)
{
	static const enum sch_end_cause causes[] = {
	    [END_CANCEL] = SCH_END_CANCELLED,	       [END_TIME_LIMIT] = SCH_END_TIME_LIMIT,
	    [END_OOM] = SCH_END_OUT_OF_MEMORY,	       [END_NODE_FAIL] = SCH_END_NODE_LOST,
	    [END_LAUNCH_FAILED] = SCH_END_LAUNCH_JOB,  [END_SHEPHERD_LOST] = SCH_END_NODE_LOST,
	    [END_REQUEUE] = SCH_END_REQUEST_DISCARDED, [END_PREEMPT] = SCH_END_PREEMPT_REQUEUE,
	    [END_NO_SUCH_ATTEMPT] = SCH_END_NODE_LOST, [END_DEADLINE] = SCH_END_DEADLINE,
	};
	uint32_t cause = q->report->cause;

	return cause < sizeof causes / sizeof *causes && causes[cause] ? causes[cause] : exit_cause(q);
}

/* Whether the script came to an end that no order or fault of its node brought about. A shutdown sends TERM and KILL. */
static bool ended_by_itself(const struct inquiry *q)
{
	const Mu__AttemptEnded *report = q->report;

	if (sch__reports_loss(q->st, report))
		return false;
	if (report->cause == END_OOM || report->cause == END_TIME_LIMIT)
		return true;
	return report->cause == END_NONE && report->exit_signal != SIGNAL_KILL &&
	       report->exit_signal != SIGNAL_TERM;
}

/* ---- when the script ended ---- */

static bool is_duration(int64_t usec)
{
	return usec >= 0 && usec < INT64_MAX / 4;
}

/* By the durations that the node has measured, which omit the time that the order took to reach it. 0: unknown. */
static int64_t earliest_end_usec(const struct inquiry *q)
{
	const Mu__AttemptEnded *report = q->report;
	int64_t start_usec = q->job->start_usec ? q->job->start_usec : q->job->run->interrupted.start_usec;

	if (!report->span_usec || !is_duration(report->span_usec))
		return 0;
	return start_usec + report->span_usec + (is_duration(report->launch_usec) ? report->launch_usec : 0);
}

/* The same, but only if the launch was measured too. */
static int64_t measured_end_usec(const struct inquiry *q)
{
	bool is_measured = q->report->has_launch_usec && is_duration(q->report->launch_usec);

	return is_measured && !q->job->het_offset ? earliest_end_usec(q) : 0;
}

static const Mu__StepRow *stored_batch_step(const struct inquiry *q)
{
	return sch__step_row(q->st, q->job, q->report->attempt, MU_STEP_BATCH, q->arena);
}

static const Mu__StepRow *batch_step(const struct inquiry *q)
{
	for (size_t i = 0; i < q->report->n_step; i++)
		if (q->report->step[i]->step == MU_STEP_BATCH)
			return q->report->step[i];
	return stored_batch_step(q);
}

/* By the later of the node's two clocks. 0: unknown. */
static int64_t latest_end_usec(const struct inquiry *q)
{
	const Mu__StepRow *step = batch_step(q);
	int64_t usec = earliest_end_usec(q);
	bool is_reported = step && step->state != JOB_NODE_FAIL; /* That state is from sch__steps_close. */

	return usec && is_reported && step->end_usec > usec ? step->end_usec : usec;
}

/* The end of the job, which encloses its steps: they can outlive the script. The node's wall clock counts only for that,
 * and for the small error of the measurement. 0: unknown. */
static int64_t job_end_usec(const struct inquiry *q)
{
	const Mu__StepRow *script = batch_step(q);
	int64_t end_usec = measured_end_usec(q), longer_usec = 0;

	if (!end_usec || !script || !script->end_usec || !is_duration(script->end_usec))
		return end_usec;
	for (size_t i = 0; i < q->report->n_step; i++)
		if (is_duration(q->report->step[i]->end_usec) && !q->report->step[i]->srun_lost)
			longer_usec = MU_MAX(longer_usec, q->report->step[i]->end_usec - script->end_usec);
	if (script->end_usec > end_usec && script->end_usec < end_usec + CLOCK_ERROR_USEC)
		end_usec = script->end_usec;
	return end_usec + longer_usec;
}

static int64_t deadline_usec(const struct inquiry *q)
{
	uint32_t over_sec = sch__over_time_sec(q->st, q->job);

	if (q->job->time_limit_sec < 0 || over_sec == UINT32_MAX)
		return INT64_MAX;
	return sch__run_since(q->job) + (q->job->time_limit_sec + over_sec) * SCH_USEC;
}

/* Whether other nodes, which may have signalled their tasks from SIGNAL_USEC on, can have made the script end. */
static bool may_follow_signal(const struct inquiry *q, int64_t signal_usec)
{
	if (q->job->run->alloc_count == 1 && !q->job->het_count)
		return false;
	int64_t end_usec = latest_end_usec(q);

	return !end_usec || end_usec > signal_usec - CLOCK_ERROR_USEC;
}

/* ---- the run ---- */

static void set_effect(Mu__RunOutcome *outcome, Mu__RunOutcome__Effect effect, enum sch_end_cause cause)
{
	SCH_SET(outcome, effect, effect);
	SCH_SET(outcome, cause, cause);
}

/* A job can be chosen for preemption while the report of its end is delayed. */
static bool finished_before_grace_time(const struct inquiry *q)
{
	if (!q->job->run->preempt_end_usec || !sch__reports_script(q->job, q->report) || q->report->failure)
		return false;
	int64_t end_usec = latest_end_usec(q);

	return ended_by_itself(q) && end_usec && end_usec < q->job->run->preempt_usec - CLOCK_ERROR_USEC;
}

/* The first node's report ends the run. Another node's does only if that node could not do its part, or has already
 * signalled its tasks at the time limit, as agents up to release 0.5.0 do. */
static void judge_running(const struct inquiry *q, Mu__RunOutcome *outcome)
{
	const Mu__AttemptEnded *report = q->report;
	enum sch_end_cause own = reported_cause(q);
	enum sch_end_cause cause =
	    finished_before_grace_time(q) ? own : sch__prevailing_cause(q->st, q->job, own);
	bool exec_failed =
	    report->batch && report->cause == END_NONE && report->failure == MU_FAILURE_TASK_START;

	if (own == SCH_END_NODE_LOST)
		set_effect(outcome, MU__RUN_OUTCOME__EFFECT__NODE_FAILED, cause);
	else if (cause == own && (own == SCH_END_LAUNCH_JOB || exec_failed))
		set_effect(outcome, MU__RUN_OUTCOME__EFFECT__LAUNCH_FAILED, cause);
	else if (own == SCH_END_LAUNCH_JOB || (own == SCH_END_TIME_LIMIT && !report->batch))
		set_effect(outcome, MU__RUN_OUTCOME__EFFECT__STOPPED, cause);
	else if (report->batch)
		set_effect(outcome, MU__RUN_OUTCOME__EFFECT__SCRIPT_ENDED, cause);
	if (report->batch)
		SCH_SET(outcome, end_usec, job_end_usec(q));
}

/* While its first node was silent, the controllers may have timed out a job whose script had already ended. */
static void judge_timed_out(const struct inquiry *q, Mu__RunOutcome *outcome)
{
	enum sch_end_cause cause = reported_cause(q);
	int64_t end_usec = measured_end_usec(q), signal_usec = q->job->end_usec;

	if (!end_usec || !ended_by_itself(q))
		return;
	if (cause != SCH_END_TIME_LIMIT && (end_usec >= signal_usec || may_follow_signal(q, signal_usec)))
		return;
	if (deadline_usec(q) < signal_usec)
		signal_usec = deadline_usec(q);
	if (cause == SCH_END_TIME_LIMIT && end_usec < signal_usec) /* Its order was late. */
		end_usec = signal_usec;
	set_effect(outcome, MU__RUN_OUTCOME__EFFECT__CORRECTED, cause);
	SCH_SET(outcome, end_usec, cause == SCH_END_TIME_LIMIT ? end_usec : job_end_usec(q));
}

/* The batch host was given up, and reports the end of the job's latest run after all. */
static void judge_given_up(const struct inquiry *q, Mu__RunOutcome *outcome)
{
	const struct sch_job *j = q->job;
	enum sch_end_cause cause = reported_cause(q);
	bool blames_other_node = j->run->failed_node && j->run->alloc[0].confirmed;

	if (!sch__job_interrupted(j) || !sch__job_is_batch(q->st, j) || blames_other_node)
		return;
	if (!ended_by_itself(q) || may_follow_signal(q, sch__closed_usec(j)) ||
	    sch__end_decide(q->st, j, cause).requeue)
		return;
	set_effect(outcome, MU__RUN_OUTCOME__EFFECT__FINISHED_LATE, cause);
	SCH_SET(outcome, end_usec, MU_MAX(latest_end_usec(q), job_end_usec(q)));
}

static bool has_result_of_script(const struct sch_job *j)
{
	return j->end_state == JOB_COMPLETED || j->end_state == JOB_FAILED ||
	       j->end_state == JOB_OUT_OF_MEMORY;
}

/* Whether an agent up to release 0.5.0 killed tasks at the time limit, and the report of the script's end overtook its own. */
static bool timed_out_first(const struct inquiry *q)
{
	return q->report->cause == END_TIME_LIMIT && q->report->n_part && has_result_of_script(q->job) &&
	       q->job->end_usec > deadline_usec(q) - CLOCK_ERROR_USEC;
}

/* A script can fail because of a node before that node's report arrives. A Prolog explains only the failure of a step
 * that it kept from starting. */
static enum sch_end_cause node_cause(const struct inquiry *q)
{
	const Mu__AttemptEnded *report = q->report;

	if (sch__reports_loss(q->st, report))
		return SCH_END_NODE_LOST;
	if (report->cause != END_LAUNCH_FAILED || !report->failure || report->exit_code ||
	    report->exit_signal)
		return SCH_END_UNKNOWN;
	if (report->failure != MU_FAILURE_PROLOG)
		return SCH_END_NODE_LOST;
	return sch__last_step_failed(q->st, q->job, q->alloc) ? SCH_END_PROLOG_REQUEUED : SCH_END_UNKNOWN;
}

static void judge_run(const struct inquiry *q, Mu__RunOutcome *outcome)
{
	const struct sch_job *j = q->job;
	bool has_script = sch__reports_script(j, q->report);

	if (has_script && j->run->alloc[0].lost)
		judge_given_up(q, outcome);
	if (!outcome->basis->allocated || outcome->basis->lost)
		return;
	if (sch__lives(j))
		judge_running(q, outcome);
	else if (has_script && j->end_state == JOB_TIMEOUT && !outcome->basis->confirmed)
		judge_timed_out(q, outcome);
	else if (has_script && !outcome->basis->confirmed) /* It may have ended before the signal. */
		SCH_SET(outcome, end_usec, job_end_usec(q));
	else if (!has_script && timed_out_first(q))
		set_effect(outcome, MU__RUN_OUTCOME__EFFECT__CORRECTED, SCH_END_TIME_LIMIT);
	SCH_SET(outcome, node_cause, node_cause(q));
}

/* ---- the batch step ---- */

/* The state that the cause of the run gives to a script whose node had not heard of it, or 0. */
static uint32_t imposed_state(const struct inquiry *q, const Mu__RunOutcome *outcome)
{
	const struct sch_job *j = q->job;

	if (q->report->attempt != j->attempt)
		return outcome->basis->lost ? JOB_NODE_FAIL : 0;
	if (j->run->finished_late) /* Its first report has given the job the result of the script. */
		return 0;
	if (sch__lives(j))
		return j->run->preempt_end_usec && !finished_before_grace_time(q) ? JOB_PREEMPTED : 0;
	if (outcome->effect != MU__RUN_OUTCOME__EFFECT__NONE)
		return outcome->cause == SCH_END_TIME_LIMIT ? JOB_TIMEOUT : 0;
	/* The second case is a hang, or the failed launch of another node. */
	return j->end_state == JOB_REQUEUED || has_result_of_script(j) ? JOB_CANCELLED : j->end_state;
}

static void judge_batch_step(const struct inquiry *q, Mu__RunOutcome *outcome)
{
	if (outcome->basis->confirmed) { /* The node repeats the step after its Epilog. */
		const Mu__StepRow *stored = stored_batch_step(q);

		if (stored && mu_job_state_ended(stored->state)) {
			SCH_SET(outcome, batch_state, stored->state);
			SCH_SET(outcome, batch_interrupted, stored->interrupted);
		}
		return;
	}
	uint32_t state = imposed_state(q, outcome);
	const Mu__StepRow *step = state ? batch_step(q) : NULL;

	if (!step || (step->state != JOB_COMPLETED && step->state != JOB_FAILED))
		return;
	SCH_SET(outcome, batch_state, state);
	/* As in Slurm, a script that exits in its grace time is shown with its own status. */
	SCH_SET(outcome, batch_interrupted, outcome->effect != MU__RUN_OUTCOME__EFFECT__SCRIPT_ENDED);
}

/* A node that has not heard that salloc or srun gave its result to the controllers reports an abandoned allocation. */
static void keep_result_of_holder(const struct sch_state *st, const struct sch_job *j,
				  Mu__AttemptEnded *report)
{
	bool has_result = j->end_state == JOB_COMPLETED || j->run->exit_code || j->run->exit_signal;

	if (j->state != JOB_COMPLETING || !has_result || sch__job_is_batch(st, j) ||
	    !sch__reports_script(j, report))
		return;
	SCH_SET(report, exit_code, j->run->exit_code);
	SCH_SET(report, exit_signal, j->run->exit_signal);
}

void sch_add_outcome(const struct sch_state *st, Mu__Event *event, struct mu_arena *arena)
{
	if (event->kind_case != MU__EVENT__KIND_ATTEMPT_ENDED)
		return;
	Mu__AttemptEnded *report = event->attempt_ended;

	report->outcome = NULL;
	struct inquiry q = {st, sch__job(st, report->job), alloc_of(st, report), report, arena};
	Mu__RunBasis basis = sch__run_basis(st, report);
	Mu__RunOutcome outcome = MU__RUN_OUTCOME__INIT;

	outcome.basis = mu_arena_dup(arena, &basis, sizeof basis);
	if (q.job && q.job->run) {
		keep_result_of_holder(st, q.job, report);
		judge_run(&q, &outcome);
		SCH_SET(&outcome, steps_end_usec, sch__steps_end_usec(st, q.job, report, &basis));
		if (report->batch)
			judge_batch_step(&q, &outcome);
		sch__add_verdict(st, q.job, report, arena, &outcome);
	}
	report->outcome = mu_arena_dup(arena, &outcome, sizeof outcome);
}
