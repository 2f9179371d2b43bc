/* sched/trace/obstacle.h: what has kept a job from one node. */
#ifndef SCHED_TRACE_OBSTACLE_H
#define SCHED_TRACE_OBSTACLE_H

#include "sched/backfill/observer.h"
#include "sched/trace/facts.h"

/* The rooms in which SEARCH has looked. */
struct sch_overlay sch__searched_rooms(struct sch_cycle *c, const struct sch_observed_search *search);
/* Why WANT's node could not give P the part of the job in WANT. The cause is TRACE_NONE if it could. */
struct sch_fact sch__node_obstacle(struct sch_cycle *c, const struct sch_placement *p,
				   const struct sch_observed_search *search, const struct sch_pick *want);

#endif
