/* sched/fault/released/launch.c: see launch.h. */
#include "sched/fault/released/launch.h"

#include "proto/value/failure.h"
#include "sched/fault/released/blame.h"
#include "sched/fault/released/evidence.h"
#include "sched/fault/node_loss.h"
#include "sched/fault/released/quick_failure.h"
#include "sched/fault/released/v5_launch.h"
#include "sched/record/intern.h"
#include "sched/state/queue.h"
#include "sched/state/room.h"

enum { STEP_REQUEUES_MAX = 2, OTHER_USER_SEC = 300 };

static bool is_released(const struct sch_ev *ev)
{
	return !sch__since(ev->st, SCH_LEVEL_NODE_RULES);
}

/* Whether N is suspect, another user's launch has just failed there, or J is being tried on several nodes. */
static bool is_in_doubt(const struct sch_ev *ev, const struct sch_job *j, const struct sch_node *n)
{
	for (size_t i = 0; i < n->row->n_failure; i++) {
		const Mu__NodeFailure *record = n->row->failure[i];

		if (record->uid != j->who->uid && record->failure &&
		    ev->now - record->usec < OTHER_USER_SEC * SCH_USEC)
			return true;
	}
	return n->row->suspect_until_usec || j->run->recovery.trials;
}

static struct sch_failure describe(struct sch_ev *ev, const struct sch_job *j, const struct sch_node *n,
				   const Mu__AttemptEnded *report, uint32_t code)
{
	struct sch_failure failure = {.evidence = sch__launch_evidence(code), .code = code};
	const char *detail = report->detail ? report->detail : mu_failure_text(code);

	failure.works_elsewhere = sch__launches_elsewhere(ev, j, n, report, j->start_usec);
	failure.witnessed = failure.works_elsewhere && sch__launches_with(ev, j, n, report);
	if (code == MU_FAILURE_PROLOG)
		failure.drain_reason =
		    report->drain && !report->epilog_failed ? report->drain : "Prolog error";
	else if (failure.evidence == SCH_EVIDENCE_SYSTEM)
		failure.drain_reason =
		    mu_arena_printf(ev->arena, "launch of job %u failed: %s", j->id, detail);
	return failure;
}

/* An older job that works elsewhere is no evidence against N, but it is a reason to try again. */
static enum sch_end_cause try_or_fail(struct sch_ev *ev, struct sch_job *j, struct sch_node *n,
				      const Mu__AttemptEnded *report, struct sch_failure *failure)
{
	bool has_worked = failure->works_elsewhere || sch__launches_elsewhere(ev, j, n, report, 0);
	bool is_script = report->batch && !j->het_offset && sch__spec_open(j->spec, ev->arena)->batch;
	bool is_worth_a_try = sch__node_rule(failure->evidence)->job == SCH_JOB_TRY || is_in_doubt(ev, j, n);

	failure->is_own = !has_worked && !(is_script && is_worth_a_try);
	failure->is_own_if_stuck = !has_worked;
	struct sch_blame blame = sch__blame_failure(ev, j, n, failure);

	if (blame.is_acquitted || !blame.can_move)
		return SCH_END_LAUNCH_JOB;
	return failure->works_elsewhere || blame.has_evidence ? SCH_END_LAUNCH_NODE : SCH_END_LAUNCH_TRIAL;
}

static bool has_failed_lately(const struct sch_node *n, enum sch_evidence evidence)
{
	for (size_t i = 0; i < n->row->n_failure; i++)
		if (n->row->failure[i]->evidence == evidence)
			return true;
	return false;
}

static enum sch_end_cause requeue_or_hold(struct sch_ev *ev, struct sch_job *j, struct sch_node *n,
					  const Mu__AttemptEnded *report, const struct sch_failure *failure)
{
	bool is_repeated = has_failed_lately(n, failure->evidence);
	struct sch_blame blame = sch__blame_failure(ev, j, n, failure);

	/* While nothing else works either, the site may be at fault, and must not get its whole queue held. */
	if (blame.is_own && (blame.others_start || failure->works_elsewhere))
		j->run->system_requeues++;
	if (failure->evidence != SCH_EVIDENCE_PROLOG)
		return SCH_END_LAUNCH_NODE;
	/* slurm.conf(5), Prolog: the job is held. The tasks of an array show by themselves whose fault it is. */
	bool holds =
	    blame.has_drained && !is_repeated && !j->array && !sch__launches_elsewhere(ev, j, n, report, 0);

	return holds ? SCH_END_PROLOG_HELD : SCH_END_PROLOG_REQUEUED;
}

static enum sch_end_cause apply_rule(struct sch_ev *ev, struct sch_job *j, struct sch_node *n,
				     const Mu__AttemptEnded *report, uint32_t code)
{
	/* A plugin can also fail after the script, which must not run twice. */
	if (sch__launch_evidence(code) == SCH_EVIDENCE_NONE ||
	    (code == MU_FAILURE_PLUGIN && !report->unstarted))
		return SCH_END_LAUNCH_JOB;
	struct sch_failure failure = describe(ev, j, n, report, code);

	switch (sch__node_rule(failure.evidence)->job) {
	case SCH_JOB_REQUEUE:
		sch__blame_failure(ev, j, n, &failure);
		return SCH_END_LAUNCH_NOBODY;
	case SCH_JOB_REQUEUE_OR_HOLD:
		return requeue_or_hold(ev, j, n, report, &failure);
	default:
		return try_or_fail(ev, j, n, report, &failure);
	}
}

enum sch_end_cause sch__launch_failed(struct sch_ev *ev, struct sch_job *j, struct sch_node *n,
				      const Mu__AttemptEnded *report)
{
	if (is_released(ev))
		return sch__v5_launch_failed(ev, j, n, report);
	uint32_t code = sch__launch_failure_code(report);
	/* sch__launch_report has weighed this one. */
	bool is_weighed = code == MU_FAILURE_TASK_START && report->batch && report->unstarted &&
			  sch__end_cause_known(j->run->end_cause);
	enum sch_end_cause cause = is_weighed ? j->run->end_cause : apply_rule(ev, j, n, report, code);

	sch__reason(ev->st, j, code == MU_FAILURE_PROLOG ? REASON_Prolog : REASON_JobLaunchFailure, NULL);
	j->run->recovery.unlaunched = true;
	if (cause == SCH_END_LAUNCH_NODE)
		sch__str_set(ev->st, &j->run->failed_node, n->row->name);
	if (cause != SCH_END_LAUNCH_JOB) /* No rule counts them any more. */
		j->launch_failures = 1;
	return cause;
}

void sch__launch_failed_too(struct sch_ev *ev, struct sch_job *j, struct sch_node *n,
			    const Mu__AttemptEnded *report)
{
	struct sch_failure failure = describe(ev, j, n, report, sch__launch_failure_code(report));

	if (sch__node_rule(failure.evidence)->drain == SCH_DRAINS_AT_ONCE)
		sch__blame_failure(ev, j, n, &failure);
}

const Mu__AttemptEnded *sch__launch_report(struct sch_ev *ev, struct sch_job *j, struct sch_node *n,
					   const Mu__AttemptEnded *report)
{
	if (is_released(ev))
		return sch__v5_launch_report(ev, j, n, report);
	if (j->state != JOB_RUNNING || !report->batch || report->failure != MU_FAILURE_TASK_START ||
	    report->cause != END_NONE)
		return report;
	enum sch_end_cause cause = apply_rule(ev, j, n, report, report->failure);

	if (cause == SCH_END_LAUNCH_JOB)
		return report;
	Mu__AttemptEnded *copy = mu_arena_dup(ev->arena, report, sizeof *report);

	j->run->end_cause = cause;
	SCH_SET(copy, cause, END_LAUNCH_FAILED);
	SCH_SET(copy, unstarted, true);
	if (!copy->detail)
		copy->detail = mu_arena_strdup(ev->arena, mu_failure_text(report->failure));
	return copy;
}

void sch__launch_succeeded(struct sch_ev *ev, struct sch_job *j, struct sch_node *n,
			   const Mu__AttemptEnded *end)
{
	enum sch_success success = SCH_SUCCESS_START;

	if (is_released(ev)) {
		sch__v5_launch_succeeded(ev, j, n);
		return;
	}
	if (!sch__lives(j) || (end && (end->cause != END_NONE || end->failure == MU_FAILURE_TASK_START)))
		return;
	if (end && end->span_usec >= SCH_WORKING_SEC * SCH_USEC)
		success = SCH_SUCCESS_HALF_MINUTE;
	if (end && !end->exit_code && !end->exit_signal && !end->failure && !end->unreachable_node)
		success = SCH_SUCCESS_COMPLETION;
	sch__blame_success(ev, j, n, success);
}

/* ---- steps ---- */

/* Only a node that is lost or goes on failing costs J one of its MaxBatchRequeue. */
static void lose_node(struct sch_ev *ev, struct sch_job *j, const struct sch_alloc *a, bool counts)
{
	uint32_t system_requeues = j->run->system_requeues;

	sch__loss_revise_end_as(ev, j, a, SCH_END_STEP_START);
	if (!counts)
		j->run->system_requeues = system_requeues;
}

/* A task's own missing file looks the same as a bad node, and each try runs the script again. */
static void weigh_step(struct sch_ev *ev, struct sch_job *j, const struct sch_alloc *a,
		       const Mu__AttemptEnded *report, bool started_on_other_nodes)
{
	struct sch_failure failure = {.evidence = SCH_EVIDENCE_STEP,
				      .works_elsewhere = sch__step_starts_elsewhere(ev, j, a->node, report)};
	struct sch_blame blame = sch__blame_failure(ev, j, a->node, &failure);
	bool points_to_node = failure.works_elsewhere || blame.has_evidence;
	bool has_try_left = started_on_other_nodes && j->run->recovery.step_requeues < STEP_REQUEUES_MAX;

	if (blame.is_acquitted || !blame.can_move || !(points_to_node || has_try_left))
		return;
	if (!points_to_node)
		j->run->recovery.step_requeues++;
	lose_node(ev, j, a, false);
}

void sch__step_blamed_node(struct sch_ev *ev, struct sch_job *j, const Mu__AttemptEnded *report)
{
	if (is_released(ev)) {
		sch__v5_step_blamed_node(ev, j, report->unreachable_node);
		return;
	}
	struct sch_node *n = sch__node(ev->st, report->unreachable_node);
	const struct sch_alloc *a = n ? sch__alloc_on(j, j->attempt, n) : NULL;

	/* The batch host repeats its report after an Epilog. */
	if (!a || sch__is_left(j, a) || j->run->alloc[0].confirmed || !sch__loss_would_revise(ev, j, a) ||
	    sch__outlived_failed_steps(ev->st, j))
		return;
	if (!report->port_unreachable) {
		weigh_step(ev, j, a, report, true);
		return;
	}
	struct sch_blame blame =
	    sch__blame_failure(ev, j, n, &(struct sch_failure){.evidence = SCH_EVIDENCE_PORT});

	lose_node(ev, j, a, !blame.is_return || !blame.can_move);
}

/* Whether a failure of the present run of J has been recorded on one of its nodes. */
static bool is_run_weighed(const struct sch_ev *ev, struct sch_job *j)
{
	const Mu__NodeTrials *trials = j->run->recovery.trials;

	for (size_t i = 0; trials && i < trials->n_trial; i++) {
		const struct sch_node *n = sch__node(ev->st, trials->trial[i]->node);
		const Mu__NodeFailure *record = n ? sch__record_find(n, j, trials->trial[i]->evidence) : NULL;

		if (record && record->last_start_usec == j->start_usec && sch__alloc_on(j, j->attempt, n))
			return true;
	}
	return false;
}

void sch__step_start_failed(struct sch_ev *ev, struct sch_job *j, const struct sch_alloc *a,
			    const Mu__AttemptEnded *report)
{
	if (is_released(ev)) {
		sch__v5_step_start_failed(ev, j, a, report);
		return;
	}
	/* If srun has named a node, its word was about the same step. */
	bool is_weighed = j->run->alloc_count > 1 && is_run_weighed(ev, j);

	if (!is_weighed && !report->unreachable_node && sch__loss_would_revise(ev, j, a) &&
	    !sch__outlived_failed_steps(ev->st, j))
		weigh_step(ev, j, a, report, false);
}
