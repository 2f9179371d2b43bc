/* sched/fault/released_policy.c: see released_policy.h. */
#include "sched/fault/released_policy.h"

#include "proto/config/conf.h"
#include "sched/fault/drain.h"
#include "sched/fault/end_record.h"
#include "sched/fault/evidence.h"
#include "sched/fault/released_drain.h"
#include "sched/record/intern.h"
#include "sched/state/queue.h"
#include "sched/state/recovery.h"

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

/* Launch failures come further and further apart, and in the end the job is held. */
static struct sch_requeue_plan after_launch_failure(const struct sch_state *st, const struct sch_job *j)
{
	struct sch_requeue_plan plan = {.detail = sch__text(j->run->end_detail)};
	bool prolog = j->reason == REASON_Prolog;
	bool hold = prolog && sch__since(st, SCH_LEVEL_PROLOG_HOLD) && sch__end_facts(st, j).prolog_holds;

	if (hold || j->launch_failures >= SCH_LAUNCH_FAILURES_MAX)
		plan.hold_reason = REASON_launch_failed_requeued_held;
	else if (!prolog || j->launch_failures > 1) /* After one failed prolog it may well start elsewhere. */
		plan.delay_usec = ((int64_t)SCH_LAUNCH_SPACE_SEC << (j->launch_failures - 1)) * SCH_USEC;
	return plan;
}

struct sch_requeue_plan sch__v3_requeue_plan(struct sch_ev *ev, struct sch_job *j)
{
	const Mu__Config *c = sch__conf(ev->st);

	if (!j->run)
		return (struct sch_requeue_plan){0};
	/* An operator who released it has forgiven the failures that its reason may still name. */
	bool launch =
	    j->launch_failures && (j->reason == REASON_Prolog || j->reason == REASON_JobLaunchFailure);
	bool lost_node = j->end_state == JOB_NODE_FAIL;
	bool counts = j->requeue_after && (lost_node || launch) && c->has_max_batch_requeue &&
		      sch__job_is_batch(ev->st, j);

	if (counts && ++j->run->system_requeues > c->max_batch_requeue) {
		const char *last = sch__text(j->run->end_detail);

		return (struct sch_requeue_plan){
		    .hold_reason = REASON_JobHeldAdmin,
		    .detail = mu_arena_printf(ev->arena, "requeued by the system more than %u times%s%s",
					      c->max_batch_requeue, last ? ", the last time: " : "",
					      last ? last : "")};
	}
	if (launch)
		return after_launch_failure(ev->st, j);
	return (struct sch_requeue_plan){.goes_first = j->requeue_after && lost_node};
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

void sch__v4_note_cause(const struct sch_state *st, struct sch_job *j, enum sch_end_cause cause)
{
	if (j->run && sch__since(st, SCH_LEVEL_BLAME) && !sch__since(st, SCH_LEVEL_END_CAUSE))
		j->run->requeue_cause =
		    cause == SCH_END_CONTROLLER_PROLOG ? SCH_REQUEUE_LAUNCH : SCH_REQUEUE_REQUEST;
}

struct sch_run_end sch__v4_take_end(const struct sch_state *st, struct sch_job *j)
{
	struct sch_end_facts facts = sch__end_facts(st, j);
	uint32_t cause = j->run->requeue_cause;
	bool lost_node = j->end_state == JOB_NODE_FAIL;
	bool launch = cause == SCH_REQUEUE_LAUNCH || cause == SCH_REQUEUE_PROLOG;
	/* If --gpu-idle requeues a run that has had a GPU fault, that stays its fault. */
	bool hung =
	    j->end_state == JOB_REQUEUED && (sch__fault_is(j, MU__FAULT_KIND__FAULT_HANG) ||
					     (j->run->recovery.fault && cause == SCH_REQUEUE_BY_STATE));
	struct sch_run_end end = {.goes_first = lost_node && !launch,
				  .expedited = lost_node && facts.resumes};

	j->run->requeue_cause = SCH_REQUEUE_BY_STATE;
	if (launch)
		end.delay = SCH_DELAY_LAUNCH;
	else if (cause != SCH_REQUEUE_REQUEST && (hung || lost_node || j->end_state == JOB_PREEMPTED))
		end.delay = SCH_DELAY_BACKOFF;
	if (cause == SCH_REQUEUE_PROLOG && !end.expedited && facts.prolog_holds)
		end.hold = SCH_HOLD_PROLOG;
	else if (hung)
		end.hold = SCH_HOLD_AFTER_HANGS;
	return end;
}

bool sch__v4_requeued_by_code(const struct sch_job *j)
{
	return j->end_state == JOB_FAILED && j->run->exit_code && !j->run->requeue_cause &&
	       !j->run->recovery.fault;
}

struct sch_run_end sch__v4_discarded_end(enum sch_end_cause cause)
{
	return (struct sch_run_end){.state =
					cause == SCH_END_REQUEST_DISCARDED ? JOB_REQUEUED : JOB_PREEMPTED};
}
