/* sched/node/node_set.h: node lists that may name a NodeSet. */
#ifndef SCHED_NODE_NODE_SET_H
#define SCHED_NODE_NODE_SET_H

#include "sched/record/state.h"

/* Adds the nodes that NAME stands for to NODES, by rank: a node, a NodeSet, or ALL. False for another name.
 * A NodeSet's feature is matched against the nodes as they are now. */
bool sch__node_set_add(const struct sch_state *st, const char *name, struct mu_arena *arena,
		       struct mu_bits *nodes);

/* The same for each name of the host list LIST. Returns the first unknown name, or LIST if it is malformed;
 * NULL on success. The known names are added in any case. */
const char *sch__node_set_add_list(const struct sch_state *st, const char *list, struct mu_arena *arena,
				   struct mu_bits *nodes);

#endif
