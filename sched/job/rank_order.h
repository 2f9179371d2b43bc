/* sched/job/rank_order.h: TopologyParam=BlockAsNodeRank and SwitchAsNodeRank. */
#ifndef SCHED_JOB_RANK_ORDER_H
#define SCHED_JOB_RANK_ORDER_H

#include "sched/record/state.h"

/* Returns the indexes of ALLOC, which is that of J and not empty, in the order of their blocks or leaf switches, in
 * ARENA. Nodes of one block keep their order, and nodes outside the topology come last. The node that was chosen for
 * --batch stays first, and the blocks around it move with it. */
uint32_t *sch__leaf_order(const struct sch_job *j, const struct sch_topology *t,
			  const struct sch_alloc *alloc, uint32_t count, struct mu_arena *arena);

/* Puts ALLOC, with which J is about to start, in that order if the site asks for it. Node lists and task ranks
 * follow the order of an allocation. */
void sch__order_ranks(struct sch_ev *ev, const struct sch_job *j, const struct sch_topology *t,
		      struct sch_alloc *alloc, uint32_t count);

#endif
