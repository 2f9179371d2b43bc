/* sched/apply/evolve_end.c: applies AttemptEnded. It checks the basis of the leader's outcome (sched/job/run_outcome.h),
 * and stores that outcome with its verdicts on nodes (sched/fault/verdict.h). */
#include "proto/base/min_max.h"
#include "proto/value/prolog_status.h"
#include "sched/fault/node_loss.h"
#include "sched/fault/node_verdict.h"
#include "sched/fault/released/adopt.h"
#include "sched/job/evolve_attempt.h"
#include "sched/job/evolve_report.h"
#include "sched/job/gpu_idle.h"
#include "sched/job/hardware_fault.h"
#include "sched/job/node_test.h"
#include "sched/job/preempt.h"
#include "sched/job/run_outcome.h"
#include "sched/job/shrink.h"
#include "sched/job/step_parts.h"
#include "sched/record/handlers.h"
#include "sched/record/intern.h"
#include "sched/record/recovery_row.h"
#include "sched/released/attempt_ended.h"
#include "sched/state/checkpoint.h"
#include "sched/state/digest.h"
#include "sched/state/het_lookup.h"
#include "sched/state/queue.h"
#include "sched/state/room.h"

enum { LATE_REPORT_USEC = 3000000 };

/* ---- checks ---- */

static bool basis_holds(const struct sch_state *st, const Mu__AttemptEnded *e)
{
	const Mu__RunBasis *then = e->outcome->basis;
	Mu__RunBasis now = sch__run_basis(st, e);

	if (!then || then->attempt != now.attempt || then->start_usec != now.start_usec)
		return false;
	if (then->state != now.state || then->end_cause != now.end_cause ||
	    then->preempt_end_usec != now.preempt_end_usec)
		return false;
	return then->allocated == now.allocated && then->lost == now.lost && then->confirmed == now.confirmed;
}

static bool outcome_fits(const struct sch_job *j, const Mu__AttemptEnded *e)
{
	const Mu__RunOutcome *outcome = e->outcome;

	if (outcome->effect != MU__RUN_OUTCOME__EFFECT__NONE && !sch__end_cause_known(outcome->cause))
		return false;
	if (outcome->node_cause && !sch__end_cause_known(outcome->node_cause))
		return false;
	if (outcome->batch_state && !mu_job_state_ended(outcome->batch_state))
		return false;
	switch (outcome->effect) {
	case MU__RUN_OUTCOME__EFFECT__NONE:
		return true;
	case MU__RUN_OUTCOME__EFFECT__CORRECTED:
		return outcome->basis->allocated && j->state == JOB_COMPLETING;
	case MU__RUN_OUTCOME__EFFECT__FINISHED_LATE:
		return sch__reports_script(j, e) && sch__job_interrupted(j);
	case MU__RUN_OUTCOME__EFFECT__SCRIPT_ENDED:
	case MU__RUN_OUTCOME__EFFECT__STOPPED:
	case MU__RUN_OUTCOME__EFFECT__NODE_FAILED:
	case MU__RUN_OUTCOME__EFFECT__LAUNCH_FAILED:
		return outcome->basis->allocated && sch__lives(j);
	default:
		return false;
	}
}

static int check_report(struct sch_ev *ev, struct sch_job *j, const struct sch_node *n,
			const Mu__AttemptEnded *e)
{
	if (!sch__same(ev->author->node, e->node))
		return sch__refuse(&ev->err, MU_EPERM);
	/* Fencing or a registration may have freed the batch host's resources already. */
	bool is_awaited = sch__reports_script(j, e) && sch__job_interrupted(j) && j->run->alloc[0].lost;

	if (!e->attempt || (!sch__alloc_on(j, e->attempt, n) && !is_awaited))
		return mu_fail(&ev->err, MU_EVOID, "Job %u attempt %u holds nothing on %s", e->job,
			       e->attempt, e->node);
	if (e->attempt == j->attempt && j->errands & SCH_ERRAND(BOOT))
		return mu_fail(&ev->err, MU_EVOID, "Job %u has not begun: it waits for its nodes to boot",
			       e->job);
	if (!basis_holds(ev->st, e))
		return mu_fail_cause(&ev->err, MU_EVOID, MU_CAUSE_OUTDATED_BASIS,
				     "Job %u changed while this report was logged; the leader logs it again",
				     e->job);
	if (!outcome_fits(j, e))
		return mu_fail(&ev->err, MU_EVOID, "The logged outcome does not fit the state of job %u",
			       e->job);
	return 0;
}

/* ---- the outcome ---- */

static void store_exit(struct sch_ev *ev, struct sch_job *j, const Mu__AttemptEnded *e, uint32_t state)
{
	j->run->exit_code = e->exit_code;
	j->run->exit_signal = e->exit_signal;
	j->run->span_usec = e->span_usec;
	if (state == JOB_OUT_OF_MEMORY && !e->exit_code && !e->exit_signal)
		j->run->exit_signal = SCH_OOM_SIGNAL;
	if (e->detail && *e->detail)
		sch__str_set(ev->st, &j->run->end_detail, e->detail);
}

/* A report that had to wait for a controller does not lengthen the run. */
static void store_end_time(struct sch_ev *ev, struct sch_job *j, int64_t end_usec)
{
	if (end_usec < j->end_usec - LATE_REPORT_USEC)
		sch__job_backdate_end(ev, j, end_usec);
}

/* A node's clock may be ahead. The extern step ends with the job, although its node closes it after the Epilog. */
static void enclose_steps(struct sch_ev *ev, struct sch_job *j, int64_t steps_end_usec)
{
	if (j->state != JOB_COMPLETING || !steps_end_usec)
		return;
	sch__job_move_end(ev->st, j, MU_MAX(j->end_usec, MU_MIN(steps_end_usec, ev->now)));
	Mu__StepRow *row = sch__step_row(ev->st, j, j->attempt, MU_STEP_EXTERN, ev->arena);

	if (!row || !row->end_usec)
		return;
	SCH_SET(row, end_usec, MU_MAX(row->start_usec, j->end_usec));
	sch__step_put(ev->st, j, j->attempt, row);
}

static void store_steps(struct sch_ev *ev, struct sch_job *j, const Mu__AttemptEnded *e)
{
	if (sch__steps_check(ev, j, e->attempt, e->n_step) == 0)
		sch__steps_store(ev, j, e);
	Mu__StepRow *row =
	    e->outcome->batch_state ? sch__step_row(ev->st, j, e->attempt, MU_STEP_BATCH, ev->arena) : NULL;

	if (!row)
		return;
	SCH_SET(row, state, e->outcome->batch_state);
	SCH_SET(row, interrupted, e->outcome->batch_interrupted);
	sch__step_put(ev->st, j, e->attempt, row);
}

static void script_ended(struct sch_ev *ev, struct sch_job *j, const Mu__AttemptEnded *e)
{
	struct sch_run_end end = sch__end_decide(ev->st, j, e->outcome->cause);

	if (j->run->preempt_end_usec && end.state != JOB_PREEMPTED)
		sch__preempt_withdraw(ev->st, j);
	store_exit(ev, j, e, end.state);
	if (end.cause == SCH_END_COMPLETED)
		j->launch_failures = 0;
	j->special_exit = end.cause == SCH_END_EXIT_CODE_HOLD;
	sch__job_ending_as(ev, j, end);
	store_end_time(ev, j, e->outcome->end_usec);
}

static void node_failed(struct sch_ev *ev, struct sch_job *j, struct sch_node *n, const Mu__AttemptEnded *e)
{
	if (sch__shrink_failed(ev, j, sch__alloc_on(j, j->attempt, n)))
		return;
	store_exit(ev, j, e, JOB_FAILED);
	sch__loss_record(ev, j, n);
	sch__job_ending(ev, j, e->outcome->cause);
}

static void launch_failed(struct sch_ev *ev, struct sch_job *j, struct sch_node *n, const Mu__AttemptEnded *e)
{
	struct sch_end_facts facts = sch__end_facts(ev->st, j);

	store_exit(ev, j, e, JOB_FAILED);
	facts.unstarted = !j->het_offset && (e->batch || j->errands & SCH_ERRAND(READY));
	struct sch_run_end end = sch__run_end(e->outcome->cause, &facts);
	bool is_prolog = e->failure == MU_FAILURE_PROLOG || end.cause == SCH_END_PROLOG_HELD;

	sch__reason(ev->st, j, is_prolog ? REASON_Prolog : REASON_JobLaunchFailure, NULL);
	if (!e->detail)
		sch__str_set(ev->st, &j->run->end_detail, mu_failure_text(e->failure));
	if (end.cause == SCH_END_LAUNCH_NODE)
		sch__str_set(ev->st, &j->run->failed_node, n->row->name);
	if (end.cause != SCH_END_LAUNCH_JOB && j->launch_failures < UINT8_MAX)
		j->launch_failures++;
	/* MaxBatchRequeue bounds the runs of a script, and as in Slurm the nodes that one job drains. */
	if (end.requeue && (!facts.unstarted || end.cause == SCH_END_PROLOG_HELD))
		j->run->system_requeues++;
	j->run->recovery.unlaunched = true;
	if (end.cause == SCH_END_PROLOG_NO_REQUEUE && !facts.batch &&
	    sch__since(ev->st, SCH_LEVEL_PROLOG_STATUS)) {
		j->run->exit_code = 0;
		j->run->exit_signal = MU_PROLOG_STATUS_SIGNAL;
		j->has_canceller = true;
		j->cancelled_by = 0;
	}
	sch__job_ending_as(ev, j, end);
}

/* A component that has ended in another way keeps its result. */
static void correct_cause(struct sch_ev *ev, struct sch_job *j, const Mu__RunOutcome *outcome)
{
	for (uint32_t k = 0; k < sch__het_size(j); k++) {
		struct sch_job *part = sch__het_part(ev->st, j, k);

		if (!part || part->state != JOB_COMPLETING ||
		    part->run->end_cause != outcome->basis->end_cause)
			continue;
		sch__end_store(ev->st, part, sch__end_decide(ev->st, part, outcome->cause));
		part->special_exit = outcome->cause == SCH_END_EXIT_CODE_HOLD;
	}
	store_end_time(ev, j, outcome->end_usec);
}

static void finish_late(struct sch_ev *ev, struct sch_job *j, const Mu__AttemptEnded *e)
{
	struct sch_run_end end = sch__end_decide(ev->st, j, e->outcome->cause);
	int64_t end_usec = e->outcome->end_usec;

	if (end.requeue || sch__loss_explains_late_end(ev, j, end.state))
		return;
	if (!end_usec || end_usec > ev->now)
		end_usec = ev->now;
	for (uint32_t k = 0; k < sch__het_size(j); k++) {
		struct sch_job *part = sch__het_part(ev->st, j, k);

		if (!part || !sch__job_interrupted(part))
			continue;
		sch__str_drop(ev->st, &part->run->end_detail);
		store_exit(ev, part, e, end.state);
		sch__job_finish_late(ev, part, end, end_usec);
	}
}

static void store_outcome(struct sch_ev *ev, struct sch_job *j, struct sch_node *n, const Mu__AttemptEnded *e)
{
	const Mu__RunBasis *basis = e->outcome->basis;

	switch (e->outcome->effect) {
	case MU__RUN_OUTCOME__EFFECT__SCRIPT_ENDED:
		script_ended(ev, j, e);
		break;
	case MU__RUN_OUTCOME__EFFECT__STOPPED:
		sch__job_ending(ev, j, e->outcome->cause);
		break;
	case MU__RUN_OUTCOME__EFFECT__NODE_FAILED:
		node_failed(ev, j, n, e);
		break;
	case MU__RUN_OUTCOME__EFFECT__LAUNCH_FAILED:
		launch_failed(ev, j, n, e);
		break;
	case MU__RUN_OUTCOME__EFFECT__CORRECTED:
		correct_cause(ev, j, e->outcome);
		break;
	case MU__RUN_OUTCOME__EFFECT__FINISHED_LATE:
		finish_late(ev, j, e);
		break;
	default:
		break;
	}
	if (e->outcome->end_usec && sch__since(ev->st, SCH_LEVEL_MEASURED_ENDS))
		store_end_time(ev, j, e->outcome->end_usec);
	if (basis->state == JOB_COMPLETING && basis->allocated && !basis->lost && sch__reports_script(j, e))
		store_exit(ev, j, e, j->end_state);
}

/* ---- the node ---- */

static void revise_failure(struct sch_ev *ev, struct sch_job *j, const struct sch_alloc *a,
			   const Mu__AttemptEnded *e)
{
	if (!e->outcome->node_cause || !sch__loss_would_revise(ev, j, a))
		return;
	sch__loss_revise_end_as(ev, j, a, e->outcome->node_cause);
	if (e->failure != MU_FAILURE_PROLOG)
		return;
	sch__reason(ev->st, j, REASON_Prolog, NULL);
	sch__str_set(ev->st, &j->run->end_detail, e->detail);
	sch__str_drop(ev->st, &j->run->failed_node);
	j->run->recovery.unlaunched = true;
}

static void confirm_end(struct sch_ev *ev, struct sch_job *j, struct sch_alloc *a, const Mu__AttemptEnded *e)
{
	sch__loss_note_killed_tasks(ev->st, a, e);
	revise_failure(ev, j, a, e);
	a->confirmed = true;
}

static void judge_node(struct sch_ev *ev, struct sch_job *j, struct sch_alloc *a, const Mu__AttemptEnded *e)
{
	bool takes_part = e->outcome->basis->allocated && !sch__is_left(j, a) && !a->lost;

	if (takes_part && !a->confirmed)
		confirm_end(ev, j, a, e);
	for (size_t i = 0; i < e->outcome->n_verdict; i++)
		sch__verdict_store(ev, j, e->outcome->verdict[i]);
	/* Nothing of the job has run on a node whose Prolog failed. */
	if (takes_part && e->failure != MU_FAILURE_PROLOG)
		sch__hardware_judge_report(ev, j, a->node, e);
}

/* The adoption may have overtaken the report, and then what the released rules begin for it must be wound up too. */
static int apply_without_outcome(struct sch_ev *ev)
{
	int code = sch__v6_attempt_ended(ev);

	if (sch__since(ev->st, SCH_LEVEL_NODE_VERDICTS) && mu_bits_next(&ev->st->recorded, 0) != UINT32_MAX)
		sch__released_faults_end(ev, SCH_LEVEL_NODE_RULES, sch__job_settle);
	return code;
}

int sch__evolve_attempt_ended(struct sch_ev *ev)
{
	const Mu__AttemptEnded *e = ev->event->attempt_ended;

	if (!e->outcome)
		return apply_without_outcome(ev);
	struct sch_job *j = sch__job(ev->st, e->job);
	struct sch_node *n = sch__node(ev->st, e->node);

	ev->job = e->job;
	if (!j || !n)
		return sch__refuse(&ev->err, j ? MU_ENODENAME : MU_EJOBID);
	int code = check_report(ev, j, n, e);

	if (code)
		return code;
	bool is_current = e->outcome->basis->allocated;

	sch__touch(ev->st, &j->rec);
	store_steps(ev, j, e);
	if (is_current)
		sch__checkpoint_record(ev->st, j, e->checkpoint_sec, ev->now);
	if (e->outcome->trials)
		sch__recovery_set_trials(&j->run->recovery, e->outcome->trials);
	/* Another node's report may have been applied since the leader judged this one. */
	int64_t steps_end_usec = sch__since(ev->st, SCH_LEVEL_ENCLOSED_STEPS)
				     ? sch__steps_end_usec(ev->st, j, e, e->outcome->basis)
				     : e->outcome->steps_end_usec;

	store_outcome(ev, j, n, e);
	enclose_steps(ev, j, steps_end_usec);
	struct sch_alloc *a = sch__alloc_on(j, e->attempt, n);

	if (!a)
		return 0;
	if (is_current)
		sch__gpu_usage_reported(ev, j, n, e->gpu_usage);
	else if (e->attempt == j->attempt)
		sch__gpu_usage_given_back(ev, j, n, e->gpu_usage);
	judge_node(ev, j, a, e);
	if (e->released)
		sch__alloc_released(ev, j, a);
	if (e->released && j->is_node_test)
		sch__test_released(ev, n);
	return 0;
}
