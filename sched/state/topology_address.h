/* sched/state/topology_address.h: a node's place in the topology, for SLURM_TOPOLOGY_ADDR and its pattern. */
#ifndef SCHED_STATE_TOPOLOGY_ADDRESS_H
#define SCHED_STATE_TOPOLOGY_ADDRESS_H

#include "sched/record/state.h"

/* Tells ORDER what is above N in the topology of J's partition. Several switches of one level form a host list. Sets
 * nothing if the topology is flat or does not name N. */
void sch__topology_order(const struct sch_state *st, const struct sch_job *j, const struct sch_node *n,
			 Mu__AttemptOrder *order, struct mu_arena *arena);

#endif
