/* sched/select/cached_plans.h: keeps the plans of the rows in the form that the timeline needs, so that a slice works out only
 * those that have changed. */
#ifndef SCHED_SELECT_CACHED_PLANS_H
#define SCHED_SELECT_CACHED_PLANS_H

#include "sched/record/timeline_cache.h"

/* The plans of J, which has some in PART. The timeline cache must be up to date. */
const struct sch_cached_plan *sch__cached_plans(const struct sch_state *st, const struct sch_job *j,
						const struct sch_part *part, struct mu_arena *arena);

#endif
