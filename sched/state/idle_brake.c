/* sched/state/idle_brake.c: see idle_brake.h and sched/idle_status.h. */
#include "sched/state/idle_brake.h"

#include "proto/base/map_walk.h"
#include "proto/base/min_max.h"
#include "sched/idle_status.h"
#include "sched/state/idle_mark.h"
#include "sched/state/idle_rule.h"

enum {
	STALLED_JOBS_MIN = 2,
	STALLED_NODES_MIN = 3,
	IDLE_TIMES_PER_PERIOD = 4,
	NODES_PER_PREEMPTION = 8,
	PREEMPTIONS_MIN = 2
};

uint32_t sch_stalled_jobs(const struct sch_state *st)
{
	const struct sch_job *job;
	struct mu_map_walk walk;
	uint32_t idle = 0, nodes = 0, measured = 0;
	uint64_t key = 0;

	mu_map_walk_from_u64(&walk, &st->idle_gpus, 0);
	while ((job = mu_map_walk_next_u64(&walk, &key)))
		if (!job->het_offset && sch__idle_gpus_reported_sec(st, job)) {
			idle++;
			nodes += job->run->alloc_count;
		}
	if (idle < STALLED_JOBS_MIN || nodes < STALLED_NODES_MIN)
		return 0;
	mu_map_walk_from_u64(&walk, &st->running, 0);
	while (measured < 2 * idle && (job = mu_map_walk_next_u64(&walk, &key)))
		if (!job->het_offset && sch__idle_gpu_time_sec(st, job))
			measured++;
	return measured < 2 * idle ? idle : 0;
}

bool sch__idle_rate_allows(const struct sch_state *st, uint32_t more)
{
	uint32_t most = MU_MAX(st->node_count / NODES_PER_PREEMPTION, (uint32_t)PREEMPTIONS_MIN);

	return st->cluster->idle_preemptions + more < most;
}

uint32_t sch__idle_period_sec(const struct sch_job *j)
{
	return MU_MIN(j->run->idle_gpus.idle_sec, UINT32_MAX / IDLE_TIMES_PER_PERIOD) * IDLE_TIMES_PER_PERIOD;
}

void sch__idle_rate_count(struct sch_ev *ev, uint32_t period_sec)
{
	Mu__ClusterRow *row = ev->st->cluster;

	if (!row->idle_preemptions)
		SCH_SET(row, idle_period_end_usec, ev->now + period_sec * SCH_USEC);
	SCH_SET(row, idle_preemptions, row->idle_preemptions + 1);
}

void sch__idle_rate_tick(struct sch_ev *ev)
{
	Mu__ClusterRow *row = ev->st->cluster;

	if (!row->idle_preemptions || row->idle_period_end_usec > ev->now)
		return;
	SCH_SET(row, idle_period_end_usec, 0);
	SCH_SET(row, idle_preemptions, 0);
	sch__wake(ev->st);
}
