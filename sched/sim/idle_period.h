/* sched/sim/idle_period.h: what simulated nodes report of a job's period of idle GPUs.
 *
 * If the job is preempted for it, its owner returns when the period would have ended. The owner releases the job, which then
 * skips the period, or cancels it if no work was to follow. */
#ifndef SCHED_SIM_IDLE_PERIOD_H
#define SCHED_SIM_IDLE_PERIOD_H

#include "sched/sim/sim.h"

struct sch_idle_period {
	int64_t from_usec, until_usec;
};

/* Sets what each node of the running J reports at NOW_USEC. Returns when that next changes; 0: never. */
int64_t sch_sim__idle_report(const struct sch_state *st, const struct sch_job *j,
			     struct sch_idle_period period, int64_t now_usec, Mu__IdleGpuReport *ret);

#endif
