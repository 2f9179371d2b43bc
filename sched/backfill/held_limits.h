/* sched/backfill/held_limits.h: whether it is borrowers or idle jobs that keep a job at a limit. */
#ifndef SCHED_BACKFILL_HELD_LIMITS_H
#define SCHED_BACKFILL_HELD_LIMITS_H

#include "sched/backfill/cycle.h"

/* Whether a reclaim with RIGHTS might lift OBSTACLE, which JOB has in PART. For a limit, that is so if the job would be
 * within all limits without the borrowing jobs. The first such question of a slice costs a look at each of those. */
bool sch__may_reclaim_obstacle(struct sch_cycle *c, const struct sch_rights *rights,
			       const struct sch_job *job, const struct sch_part *part, uint32_t obstacle);
/* The same for preempting the jobs whose GPUs are idle. OBSTACLE may be 0. */
bool sch__idle_jobs_may_hold(struct sch_cycle *c, const struct sch_job *job, const struct sch_part *part,
			     uint32_t obstacle);
/* Whether JOB has a claim, and its victims may still hold a limit that it needs. */
bool sch__awaits_reclaimed_limit(struct sch_cycle *c, const struct sch_job *job);

#endif
