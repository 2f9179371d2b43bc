/* sched/job/time_limit.c: applies TimeLimitReached. The first node of a job only measures its time. No node signals the
 * job until this event has stored the cause. */
#include "sched/job/evolve_attempt.h"
#include "sched/record/handlers.h"
#include "sched/state/queue.h"

static bool deadline_holds(const struct sch_state *st, const struct sch_job *j,
			   const Mu__TimeLimitReached *report)
{
	if (j->state != JOB_RUNNING || j->attempt != report->attempt || j->errands & SCH_ERRAND(BOOT))
		return false;
	if (report->time_limit_sec < 0 || report->over_time_sec == UINT32_MAX)
		return false;
	return report->time_limit_sec == j->time_limit_sec &&
	       report->over_time_sec == sch__over_time_sec(st, j) &&
	       report->suspended_usec == j->run->suspended_usec;
}

int sch__evolve_time_limit_reached(struct sch_ev *ev)
{
	const Mu__TimeLimitReached *report = ev->event->time_limit_reached;
	struct sch_job *j = sch__job(ev->st, report->job);

	ev->job = report->job;
	if (!sch__same(ev->author->node, report->node))
		return sch__refuse(&ev->err, MU_EPERM);
	if (!j || !deadline_holds(ev->st, j, report))
		return 0;
	if (!sch__same(sch__text(j->run->batch_host), report->node))
		return sch__refuse(&ev->err, MU_EPERM);
	sch__job_ending(ev, j, SCH_END_TIME_LIMIT);
	sch__job_settle(ev, j);
	return 0;
}
