/* sched/select/timeline_update.h: fills the timeline cache from the state. */
#ifndef SCHED_SELECT_TIMELINE_UPDATE_H
#define SCHED_SELECT_TIMELINE_UPDATE_H

#include "sched/record/timeline_cache.h"

/* Brings the cache up to date. The result is valid until the state changes. */
const struct sch_timeline_cache *sch__timeline_update(const struct sch_state *st);

#endif
