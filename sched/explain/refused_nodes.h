/* sched/explain/refused_nodes.h: turns the scheduler's refusals of nodes (sched/backfill/refusal.h) into obstacles and idle nodes.
 *
 * Nodes that are out of service or reserved are an obstacle if the job cannot do without them, or is expected to start on
 * them. The running jobs that are named are those on its expected nodes, and rivals.h finds the pending ones. Drained GPUs
 * are an obstacle if a trial (trial.h) with them starts the job sooner. */
#ifndef SCHED_EXPLAIN_REFUSED_NODES_H
#define SCHED_EXPLAIN_REFUSED_NODES_H

#include "sched/explain/obstacle_list.h"

/* For O's partition. ALLOWED has the nodes whose GPUs the quotas let the job have; NULL: all. */
void sch__add_refused_nodes(struct sch_obstacles *o, struct sch_refusal *refusal,
			    const struct mu_bits *allowed);

#endif
