/* sched/fault/requeue.c: see requeue.h. */
#include "sched/fault/requeue.h"

#include "proto/base/min_max.h"
#include "proto/config/conf.h"
#include "proto/config/conf_fields.h"
#include "proto/value/run_cause.h"
#include "proto/value/run_xids.h"
#include "sched/fault/end_record.h"
#include "sched/fault/released_policy.h"
#include "sched/fault/resume.h"
#include "sched/record/intern.h"
#include "sched/record/require_level.h"
#include "sched/state/het_lookup.h"
#include "sched/state/queue.h"
#include "sched/state/recovery.h"

enum {
	LONG_RUN_SEC = 300, /* after a run of this length, earlier failures no longer count */
	BACKOFF_STEPS = 4,
	STEPS_BEFORE_STAGGER = 2,
	STAGGER_STEPS = 16,
	RETRIES_MAX = 100,
	SHORTEST_RESTART_SEC = 60,
};

int sch__requeue_options_check(const struct sch_state *st, const Mu__JobSpec *spec, struct mu_err *err)
{
	const char *option = spec->retries ? "--retries" : "--time-left";

	if (spec->has_borrow && sch__require_level(st, SCH_LEVEL_ACCOUNT_QUOTAS, "--borrow", err))
		return MU_EINVAL;
	if (!spec->retries && !spec->time_left)
		return 0;
	if (sch__require_level(st, SCH_LEVEL_END_CAUSE, option, err))
		return MU_EINVAL;
	if (!spec->batch || (spec->has_requeue && !spec->requeue))
		return mu_fail(err, MU_EINVAL, "%s needs a batch job without --no-requeue", option);
	if (spec->retries > RETRIES_MAX)
		return mu_fail(err, MU_EINVAL, "--retries=%u is too many; ask for at most %d", spec->retries,
			       RETRIES_MAX);
	if (spec->time_left && spec->time_limit_sec <= 0)
		return mu_fail(err, MU_EINVAL, "--time-left needs a time limit; set one with --time");
	return 0;
}

bool sch__requeued_by_code(const struct sch_state *st, const struct sch_job *j)
{
	enum sch_end_cause cause = sch__end_cause(j);

	if (cause == SCH_END_UNKNOWN)
		return sch__since(st, SCH_LEVEL_BLAME) && sch__v4_requeued_by_code(j);
	return (cause == SCH_END_EXIT_CODE || cause == SCH_END_EXIT_CODE_HOLD) && !j->run->recovery.fault;
}

/* None at first, then 1/8, 1/4, 1/2 and all of the longest delay. */
static int64_t back_off(struct sch_run *run, int64_t longest_usec)
{
	uint32_t repeats = run->quick_requeues;

	if (repeats >= BACKOFF_STEPS)
		return longest_usec;
	run->quick_requeues++;
	return repeats ? longest_usec >> (BACKOFF_STEPS - repeats) : 0;
}

/* Between half and all of DELAY_USEC. Jobs that came back together would overflow the free healthy nodes each
 * time, and most would fail on the bad ones again. */
static int64_t stagger(const struct sch_job *j, int64_t delay_usec)
{
	return delay_usec - delay_usec / 2 * (j->id % STAGGER_STEPS) / STAGGER_STEPS;
}

const char *sch__reclaimed_for(const struct sch_state *st, const struct sch_job *j)
{
	if (!j->run->reclaim.account || !j->run->preempt_end_usec)
		return NULL;
	return mu_conf_PrivateData_jobs(sch__conf(st)) ? "" : j->run->reclaim.account->text;
}

static bool goes_first_after_reclaim(const struct sch_state *st, const struct sch_job *j)
{
	if (sch__since(st, SCH_LEVEL_RECLAIMED_IN_ORDER))
		return false;
	return j->run->checkpoint_sec && sch__reclaimed_for(st, j) &&
	       sch__since(st, SCH_LEVEL_QUOTA_GUARANTEE);
}

/* If WANTED, and after a reclaim, the next run's output begins with a line about this one's end. */
static void set_restart_cause(struct sch_ev *ev, struct sch_job *j, bool wanted)
{
	struct sch_run *run = j->run;
	uint32_t state = mu_run_end_state(j->end_state, run->preempt_end_usec);
	const char *cause =
	    mu_run_cause_text(state, run->recovery.fault, sch__text(run->failed_node), ev->arena);
	const char *owner = state == JOB_PREEMPTED ? sch__reclaimed_for(ev->st, j) : NULL;

	if (run->recovery.unlaunched && state == JOB_REQUEUED)
		cause = "failed to launch";
	if (owner)
		cause = mu_arena_printf(ev->arena, "reclaimed for the quota of %s%s",
					*owner ? "account " : "another account", owner);
	if (run->idle_gpus.preempted)
		cause = "preempted because its GPUs were idle";
	cause = mu_arena_printf(ev->arena, "%s%s", cause, mu_run_xids_text(run->recovery.xids, ev->arena));
	sch__str_set(ev->st, &run->recovery.restart_cause, wanted || owner ? cause : NULL);
}

static bool expects_restarts(struct sch_ev *ev, const struct sch_job *j)
{
	const struct sch_job *leader = sch__het_leader(ev->st, j);
	const Mu__JobSpec *spec = sch__spec_open((leader ? leader : j)->spec, ev->arena);

	return spec->retries || spec->time_left;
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

/* With --time-left, the limit of the run after an interrupted one that lasted RAN_SEC. Otherwise 0. */
static int64_t restart_limit_sec(struct sch_ev *ev, const struct sch_job *j, int64_t ran_sec)
{
	const Mu__JobSpec *spec = sch__spec_open(j->spec, ev->arena);

	if (!j->limit_given || j->time_limit_sec <= 0 || !spec->time_left)
		return 0;
	int64_t left_sec = j->time_limit_sec - ran_sec;
	/* The job must have time to start before its --signal comes, and then the time that it asked for to stop. */
	int64_t shortest_sec = SHORTEST_RESTART_SEC + (int64_t)spec->signal_before_sec;

	if (left_sec < sch__rare(j)->time_min_sec)
		left_sec = sch__rare(j)->time_min_sec;
	if (left_sec < shortest_sec)
		left_sec = shortest_sec;
	return left_sec < j->time_limit_sec ? left_sec : j->time_limit_sec;
}

static void plan_after_interruption(struct sch_ev *ev, struct sch_job *j, const struct sch_run_end *end,
				    struct sch_requeue_plan *plan)
{
	const Mu__Config *c = sch__conf(ev->st);
	struct sch_run *run = j->run;
	uint32_t limit = mu_config_max_batch_requeue(c);
	bool launched = end->delay != SCH_DELAY_LAUNCH;
	int64_t held_sec = launched ? (sch__closed_usec(j) - j->start_usec) / SCH_USEC : 0;

	if (held_sec >= LONG_RUN_SEC)
		run->quick_requeues = 0;
	/* A node that the job crashes at once is only given up after SlurmdTimeout. */
	if (held_sec >= LONG_RUN_SEC + (int64_t)c->slurmd_timeout_sec && run->system_requeues > 1)
		run->system_requeues = 1;
	bool keeps_failing_to_launch = !launched && run->quick_requeues >= STEPS_BEFORE_STAGGER;

	plan->delay_usec = back_off(run, plan->delay_usec);
	if (keeps_failing_to_launch && sch__since(ev->st, SCH_LEVEL_NODE_VERDICTS))
		plan->delay_usec = stagger(j, plan->delay_usec);
	plan->limit_sec = restart_limit_sec(ev, j, launched ? held_sec - run->suspended_usec / SCH_USEC : 0);
	plan->goes_first = end->goes_first || goes_first_after_reclaim(ev->st, j);
	plan->expedited = end->expedited;
	if (end->expedited && launched)
		plan->delay_usec = 0;
	if (j->end_state != JOB_PREEMPTED)
		plan->detail = mu_arena_strdup(ev->arena, sch__text(run->end_detail));
	if (end->cause == SCH_END_FAILED)
		run->recovery.retries_used++;
	else if (end->expedited)
		count_against(ev, j, &run->recovery.expedited_requeues,
			      mu_conf_SlurmctldParameters_max_expedited_requeues(c), plan);
	else if (end->hold == SCH_HOLD_AFTER_HANGS)
		count_against(ev, j, &run->recovery.hang_requeues, limit, plan);
	if (end->hold == SCH_HOLD_PROLOG || end->hold == SCH_HOLD_LAUNCH) {
		plan->hold_reason = REASON_launch_failed_requeued_held;
	} else if (run->system_requeues > limit) {
		plan->hold_reason = REASON_JobHeldAdmin;
		plan->detail =
		    mu_arena_printf(ev->arena, "requeued by the system more than %u times, the last time: %s",
				    limit, plan->detail ? plan->detail : "unknown cause");
	}
}

static int64_t longest_delay_sec(const struct sch_state *st)
{
	const Mu__Config *config = sch__conf(st);

	if (sch__since(st, SCH_LEVEL_REQUEUE_DELAY) &&
	    mu_conf_word_given(config, MU_WORD_SchedulerParameters_requeue_delay))
		return mu_conf_SchedulerParameters_requeue_delay(config);
	return MU_MIN(mu_conf_AuthInfo_cred_expire(config), mu_conf_AuthInfo_cred_expire(NULL));
}

struct sch_requeue_plan sch__requeue_plan(struct sch_ev *ev, struct sch_job *j)
{
	if (!sch__since(ev->st, SCH_LEVEL_BLAME))
		return sch__v3_requeue_plan(ev, j);
	struct sch_requeue_plan plan = {.delay_usec = longest_delay_sec(ev->st) * SCH_USEC};

	if (!j->run)
		return plan;
	enum sch_end_cause cause = sch__end_cause(j);
	struct sch_run_end end =
	    cause == SCH_END_UNKNOWN ? sch__v4_take_end(ev->st, j) : sch__end_decide(ev->st, j, cause);
	bool resumes = sch__resume_wanted(ev->st, j);
	/* A script that is signalled about a hang may ask for the requeue itself. */
	bool hung = end.hold == SCH_HOLD_AFTER_HANGS ||
		    (j->end_state == JOB_REQUEUED && sch__fault_is(j, MU__FAULT_KIND__FAULT_HANG));
	bool ran_long = j->start_usec && sch__closed_usec(j) - j->start_usec >= LONG_RUN_SEC * SCH_USEC;

	if (ran_long && end.delay != SCH_DELAY_LAUNCH && sch__since(ev->st, SCH_LEVEL_EVIDENCE))
		j->launch_failures = 0;
	set_restart_cause(ev, j, resumes || hung || j->run->idle_gpus.preempted || expects_restarts(ev, j));
	if (j->requeue_after && j->run->idle_gpus.preempted) { /* It would only be idle again. */
		plan.hold_reason = REASON_JobHeldUser;
		plan.detail = "its GPUs were idle";
	}
	if (j->requeue_after && end.delay == SCH_DELAY_NONE)
		return (struct sch_requeue_plan){0};
	if (j->requeue_after && end.delay != SCH_DELAY_FULL) {
		plan_after_interruption(ev, j, &end, &plan);
		return plan;
	}
	j->run->quick_requeues = 0;
	if (resumes && ran_long)
		plan.delay_usec = 0; /* The delay is against loops. */
	return plan;
}

void sch__requeue_apply(struct sch_ev *ev, struct sch_job *j, const struct sch_requeue_plan *plan)
{
	if (plan->hold_reason != REASON_None) {
		bool owner_may_release = plan->hold_reason == REASON_launch_failed_requeued_held &&
					 sch__since(ev->st, SCH_LEVEL_OWNER_RELEASES);

		if (plan->hold_reason == REASON_JobHeldUser)
			owner_may_release = true;
		sch__job_hold(ev->st, j, !owner_may_release, plan->hold_reason, plan->detail);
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
