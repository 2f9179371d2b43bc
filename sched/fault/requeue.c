/* sched/fault/requeue.c: see requeue.h. */
#include "sched/fault/requeue.h"

#include "proto/config/conf.h"
#include "proto/value/run_cause.h"
#include "sched/fault/resume.h"
#include "sched/record/intern.h"
#include "sched/state/queue.h"
#include "sched/state/recovery.h"

enum {
	LONG_RUN_SEC = 300, /* after a run of this length, earlier failures no longer count */
	BACKOFF_STEPS = 4,
	DEFAULT_MAX_REQUEUES = 5,
};

/* None at first, then 1/8, 1/4, 1/2 and all of the longest delay. */
static int64_t back_off(struct sch_run *run, int64_t longest_usec)
{
	uint32_t repeats = run->quick_requeues;

	if (repeats >= BACKOFF_STEPS)
		return longest_usec;
	run->quick_requeues++;
	return repeats ? longest_usec >> (BACKOFF_STEPS - repeats) : 0;
}

/* If WANTED, the next run appends to the job's output, and begins with a line about this one's end. */
static void set_restart_cause(struct sch_ev *ev, struct sch_job *j, bool wanted)
{
	struct sch_run *run = j->run;
	uint32_t state = mu_run_end_state(j->end_state, run->preempt_end_usec);
	const char *cause =
	    mu_run_cause_text(state, run->recovery.fault, sch__text(run->failed_node), ev->arena);

	sch__str_set(ev->st, &run->recovery.restart_cause, wanted ? cause : NULL);
}

/* Unlike system_requeues, *COUNT is not forgiven after a long run. */
static void count_against(struct sch_ev *ev, const struct sch_job *j, uint32_t *count, int64_t limit,
			  struct sch_requeue_plan *plan)
{
	if (++*count <= limit)
		return;
	*count = 0;
	plan->hold_reason = REASON_JobHeldAdmin;
	plan->detail = mu_arena_printf(ev->arena, "restarted %lld times already; the last run: %s",
				       (long long)limit, sch__text(j->run->recovery.restart_cause));
}

struct sch_requeue_plan sch__requeue_plan(struct sch_ev *ev, struct sch_job *j)
{
	const Mu__Config *c = sch__conf(ev->st);
	struct sch_run *run = j->run;
	int64_t delay_sec = mu_conf_AuthInfo_cred_expire(c), longest_sec = mu_conf_AuthInfo_cred_expire(NULL);
	struct sch_requeue_plan plan = {.delay_usec =
					    (delay_sec < longest_sec ? delay_sec : longest_sec) * SCH_USEC};

	if (!run)
		return plan;
	uint32_t cause = run->requeue_cause;
	uint32_t limit = c->has_max_batch_requeue ? c->max_batch_requeue : DEFAULT_MAX_REQUEUES;
	bool launch = cause == SCH_REQUEUE_LAUNCH || cause == SCH_REQUEUE_PROLOG;
	bool resumes = sch__resume_wanted(ev->st, j);
	/* If --gpu-idle requeues a run that has had a GPU fault, that stays its fault. */
	bool hung = j->end_state == JOB_REQUEUED && (sch__fault_is(j, MU__FAULT_KIND__FAULT_HANG) ||
						     (run->recovery.fault && cause == SCH_REQUEUE_BY_STATE));
	bool fault = launch || hung || j->end_state == JOB_NODE_FAIL || j->end_state == JOB_PREEMPTED;

	set_restart_cause(ev, j, resumes || hung);
	run->requeue_cause = SCH_REQUEUE_BY_STATE;
	if (!j->requeue_after || !fault || cause == SCH_REQUEUE_REQUEST) {
		run->quick_requeues = 0;
		if (resumes && j->start_usec && j->end_usec - j->start_usec >= LONG_RUN_SEC * SCH_USEC)
			plan.delay_usec = 0; /* The delay is against loops. */
		return plan;
	}
	int64_t ran_sec = launch ? 0 : (j->end_usec - j->start_usec) / SCH_USEC;

	if (ran_sec >= LONG_RUN_SEC)
		run->quick_requeues = 0;
	/* A node that the job crashes at once is only given up after SlurmdTimeout. */
	if (ran_sec >= LONG_RUN_SEC + (int64_t)c->slurmd_timeout_sec && run->system_requeues > 1)
		run->system_requeues = 1;
	plan.delay_usec = back_off(run, plan.delay_usec);
	plan.goes_first = j->end_state == JOB_NODE_FAIL && !launch;
	plan.expedited = resumes && j->end_state == JOB_NODE_FAIL && !run->preempt_end_usec;
	if (plan.expedited && !launch)
		plan.delay_usec = 0;
	if (j->end_state != JOB_PREEMPTED)
		plan.detail = mu_arena_strdup(ev->arena, sch__text(run->end_detail));
	if (plan.expedited)
		count_against(ev, j, &run->recovery.expedited_requeues,
			      mu_conf_SlurmctldParameters_max_expedited_requeues(c), &plan);
	else if (hung)
		count_against(ev, j, &run->recovery.hang_requeues, limit, &plan);
	if (cause == SCH_REQUEUE_PROLOG && !plan.expedited &&
	    !mu_conf_SchedulerParameters_nohold_on_prolog_fail(c)) {
		plan.hold_reason = REASON_launch_failed_requeued_held;
	} else if (run->system_requeues > limit) {
		plan.hold_reason = REASON_JobHeldAdmin;
		plan.detail =
		    mu_arena_printf(ev->arena, "requeued by the system more than %u times, the last time: %s",
				    limit, plan.detail ? plan.detail : "unknown cause");
	}
	return plan;
}

void sch__requeue_apply(struct sch_ev *ev, struct sch_job *j, const struct sch_requeue_plan *plan)
{
	if (plan->hold_reason != REASON_None) {
		j->priority = 0;
		j->held_by_admin = true;
		j->eligible_usec = 0;
		sch__reason(ev->st, j, plan->hold_reason, plan->detail);
		sch__resume_give_up(ev->st, j);
		return;
	}
	if (plan->expedited)
		sch__resume_expedite(ev->st, j);
	if ((plan->goes_first || plan->expedited) && !j->priority_fixed) {
		j->priority = SCH_PRIORITY_FIRST;
		j->priority_fixed = true;
	}
	j->eligible_usec = ev->now + plan->delay_usec;
	if (plan->delay_usec)
		sch__reason(ev->st, j, REASON_BeginTime, plan->detail);
}
