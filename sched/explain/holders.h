/* sched/explain/holders.h: the running jobs that a pending job has to outwait, and what it lacks beside them. */
#ifndef SCHED_EXPLAIN_HOLDERS_H
#define SCHED_EXPLAIN_HOLDERS_H

#include "sched/explain/obstacle_list.h"

/* Whether the job of REFUSAL fits on NODES beside the running jobs, with that variant of its NEED. If so, returns the
 * number of its places in the cycle's picks. */
uint32_t sch__fits_beside_running(struct sch_refusal *refusal, const struct sch_need *need,
				  const struct mu_bits *nodes);
/* Adds an obstacle with the running jobs whose end lets the job fit on NODES: those that end first, and none that it can
 * do without. They stay out of the refusal's cycle. NULL if there are none. */
Mu__Obstacle *sch__add_holders(struct sch_obstacles *o, struct sch_refusal *refusal,
			       const struct mu_bits *nodes);

#endif
