/* sched/state/part_limits.h: whom the limits of a partition bind. */
#ifndef SCHED_STATE_PART_LIMITS_H
#define SCHED_STATE_PART_LIMITS_H

#include "sched/state/plan.h"

/* Whether J waits while it is outside its partition's MaxTime, MaxNodes or MinNodes. */
static inline bool sch__part_limits_bind(const struct sch_state *st, const struct sch_job *j)
{
	return j->who->uid != 0 || sch__since(st, SCH_LEVEL_NEVER_RUNS);
}

#endif
