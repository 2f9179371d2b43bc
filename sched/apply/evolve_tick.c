/* sched/apply/evolve_tick.c: applies Tick, which does whatever has become due. */
#include "proto/schema/version.h"
#include "sched/apply/evolve_node.h"
#include "sched/apply/evolve_resv.h"
#include "sched/apply/fence.h"
#include "sched/fault/released/quick_failure.h"
#include "sched/fault/resume.h"
#include "sched/job/depend.h"
#include "sched/job/errand.h"
#include "sched/job/evolve_attempt.h"
#include "sched/job/gpu_faults.h"
#include "sched/job/preempt.h"
#include "sched/node/power.h"
#include "sched/policy/factor.h"
#include "sched/policy/priority.h"
#include "sched/record/handlers.h"
#include "sched/record/state.h"
#include "sched/state/account_quota.h"
#include "sched/state/cluster.h"
#include "sched/state/digest.h"
#include "sched/state/fairshare.h"
#include "sched/state/idle_brake.h"
#include "sched/state/plan.h"
#include "sched/state/queue.h"
#include "sched/state/resv_summary.h"
#include "sched/state/topology.h"

static void begin_times(struct sch_ev *ev)
{
	for (uint32_t i = 0; i < SCH_BEGIN_PER_TICK; i++) {
		const uint8_t *key = NULL;
		size_t len = 0;
		struct sch_job *j = mu_map_seek(&ev->st->begins, NULL, 0, 0, &key, &len);
		if (!j || (int64_t)mu_get_be64(key) > ev->now)
			return;
		if (j->reason == REASON_Dependency) {
			sch__depend_again(ev, j);
			continue;
		}
		sch__queue_out(ev->st, j);
		sch__reason(ev->st, j, REASON_None, NULL);
		sch__queue_in(ev->st, j);
		sch__touch(ev->st, &j->rec);
	}
}

/* Which jobs are about to become eligible depends on the time. */
static void review_kept_places(struct sch_ev *ev)
{
	const uint8_t *key = NULL;
	size_t len = 0;
	bool begins_soon = mu_map_seek(&ev->st->begins, NULL, 0, 0, &key, &len) &&
			   (int64_t)mu_get_be64(key) <= ev->now + SCH_BEGIN_SOON_SEC * SCH_USEC;
	if (sch__keeps_places(ev->st) && (begins_soon || ev->st->ending.count))
		sch__wake(ev->st);
}

static void purge(struct sch_ev *ev)
{
	int64_t before = ev->now - sch__min_job_age(ev->st);
	for (uint32_t i = 0; i < SCH_PURGE_PER_TICK; i++)
		if (!sch__purge_oldest(ev, before))
			return;
}

int sch__evolve_tick(struct sch_ev *ev)
{
	ev->st->cluster->last_tick_usec = ev->now;
	if (sch__since(ev->st, MU_LEVEL_PROBE)) /* A rule changed by the level, as such rules are. */
		ev->st->cluster->probe++;
	sch__errands_move(ev, NULL);
	sch__resv_tick(ev);
	sch__nodes_resume(ev);
	sch__gpu_faults_review(ev);
	if (sch__power_review_is_due(ev))
		sch__power_review(ev, sch__fence_is_due(ev->st), sch__node_effects());
	begin_times(ev);
	review_kept_places(ev);
	if (sch__clock_may_open_queue(ev->st))
		sch__wake(ev->st);
	sch__switch_waits_end(ev);
	sch__preempt_exempts_end(ev);
	sch__idle_rate_tick(ev);
	sch__resume_expire(ev);
	sch__quick_failures_judge(ev, sch__job_settle);
	sch__plans_tick(ev->st);
	purge(ev);
	sch__fair_tick(ev->st);
	sch__priorities_reset_more(ev->st);
	sch__priorities_tick(ev);
	return 0;
}
