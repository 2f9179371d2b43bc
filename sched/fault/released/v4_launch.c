/* sched/fault/released/v4_launch.c: see v4_launch.h. */
#include "sched/fault/released/v4_launch.h"

#include "sched/fault/drain.h"
#include "sched/fault/end_record.h"
#include "sched/fault/requeue_plan.h"
#include "sched/fault/released/evidence.h"
#include "sched/fault/released/v5_drain.h"
#include "sched/record/intern.h"
#include "sched/state/queue.h"

/* An exit code or signal says that the job itself was to blame. */
struct sch_run_end sch__v3_launch_failed(struct sch_ev *ev, struct sch_job *j, struct sch_node *n,
					 const Mu__AttemptEnded *report)
{
	bool prolog = report->drain && *report->drain;
	const char *detail = report->detail ? report->detail : "?";

	sch__reason(ev->st, j, prolog ? REASON_Prolog : REASON_JobLaunchFailure, NULL);
	if (report->exit_code || report->exit_signal)
		return (struct sch_run_end){.state = JOB_FAILED};
	sch__node_drain(ev, n,
			prolog ? report->drain
			       : mu_arena_printf(ev->arena, "launch of job %u failed: %s", j->id, detail));
	if (j->launch_failures < UINT8_MAX)
		j->launch_failures++;
	/* The holder of an allocation is told of its end. */
	return (struct sch_run_end){.state = JOB_FAILED, .requeue = !prolog || sch__job_is_batch(ev->st, j)};
}

static enum sch_end_cause v4_charge_job_or_node(struct sch_ev *ev, struct sch_job *j, struct sch_node *n,
						const Mu__AttemptEnded *report)
{
	enum { FAILURES_TO_REST = 3 };
	/* The reason leaves out the path, which other users may not see. */
	const char *reason =
	    mu_arena_printf(ev->arena, "launches fail: %s (job %u)", mu_failure_text(report->failure), j->id);

	sch__extend_failure_series(ev, n, j->who->uid);
	if (!sch__launches_elsewhere(ev, j, n, report, 0))
		return SCH_END_LAUNCH_JOB;
	SCH_SET(n->row, failures, n->row->failures + 1);
	if (n->row->failures >= FAILURES_TO_REST &&
	    sch__v5_drain_for_job(ev, n, j, SCH_DRAIN_REST, reason) != SCH_DRAINED)
		j->run->system_requeues++;
	return j->shape->required ? SCH_END_LAUNCH_JOB : SCH_END_LAUNCH_NODE;
}

static enum sch_end_cause v4_charge_node(struct sch_ev *ev, struct sch_job *j, struct sch_node *n,
					 const Mu__AttemptEnded *report, uint32_t failure)
{
	bool confirmed = sch__launches_elsewhere(ev, j, n, report, 0);

	sch__extend_failure_series(ev, n, j->who->uid);
	enum sch_drain_result result = sch__v5_drain_for_launch(ev, n, j, confirmed, failure, report);

	if (result != SCH_DRAIN_LIMIT)
		j->run->system_requeues++;
	if (failure != MU_FAILURE_PROLOG)
		return SCH_END_LAUNCH_NODE;
	return result == SCH_DRAINED ? SCH_END_PROLOG : SCH_END_PROLOG_UNDRAINED;
}

enum sch_end_cause sch__v4_launch_failed(struct sch_ev *ev, struct sch_job *j, struct sch_node *n,
					 const Mu__AttemptEnded *report, uint32_t failure)
{
	/* Version 4 knows no later code, and so blames nobody for it. */
	enum mu_blame blame = failure <= MU_FAILURE_PLUGIN_LOAD ? mu_failure_blame(failure) : MU_BLAME_NOBODY;
	enum sch_end_cause cause = SCH_END_LAUNCH_JOB;

	if (blame == MU_BLAME_JOB_OR_NODE)
		cause = v4_charge_job_or_node(ev, j, n, report);
	else if (blame == MU_BLAME_NODE)
		cause = v4_charge_node(ev, j, n, report, failure);
	else if (blame == MU_BLAME_NOBODY)
		cause = SCH_END_LAUNCH_NOBODY;
	if (cause != SCH_END_LAUNCH_JOB)
		j->run->requeue_cause = cause == SCH_END_PROLOG ? SCH_REQUEUE_PROLOG : SCH_REQUEUE_LAUNCH;
	return cause;
}
