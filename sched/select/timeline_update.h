/* sched/select/timeline_update.h: fills the timeline cache from the state. */
#ifndef SCHED_SELECT_TIMELINE_UPDATE_H
#define SCHED_SELECT_TIMELINE_UPDATE_H

#include "sched/record/timeline_cache.h"

/* Brings the cache up to date. The result is valid until the state changes. */
const struct sch_timeline_cache *sch__timeline_update(const struct sch_state *st);
/* As sch__plan_picks, but resolves the node names only once. The cache must be up to date. */
uint32_t sch__cached_plan(const struct sch_state *st, const struct sch_job *j, struct mu_arena *arena,
			  struct sch_pick *pick);

#endif
