/* sched/sim/idle_period.c: see idle_period.h. */
#include "sched/sim/idle_period.h"

#include "proto/base/min_max.h"
#include "sched/state/idle_rule.h"

int64_t sch_sim__idle_report(const struct sch_state *st, const struct sch_job *j,
			     struct sch_idle_period period, int64_t now_usec, Mu__IdleGpuReport *ret)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const Mu__IdleGpuOrder *order = sch__idle_gpu_order(st, j, j->run->alloc, &arena);

	mu__idle_gpu_report__init(ret);
	if (!order || !order->idle_sec || now_usec >= period.until_usec)
		return 0;
	int64_t reached_usec = period.from_usec + order->idle_sec * SCH_USEC;

	if (now_usec < reached_usec)
		return MU_MIN(reached_usec, period.until_usec);
	SCH_SET(ret, idle_sec, order->idle_sec);
	int64_t mark_usec = order->state ? order->state->mark_usec : now_usec;
	int64_t warned_usec = mark_usec + MU_MAX(order->warning_sec, 1) * SCH_USEC;

	if (now_usec < warned_usec)
		return MU_MIN(warned_usec, period.until_usec);
	SCH_SET(ret, warned_mark_usec, mark_usec);
	return period.until_usec;
}
