/* sched/fault/released_policy.c: see released_policy.h. */
#include "sched/fault/released_policy.h"

#include "proto/config/conf.h"
#include "sched/fault/end_record.h"
#include "sched/record/intern.h"
#include "sched/state/queue.h"
#include "sched/state/recovery.h"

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
