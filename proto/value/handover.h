/* proto/value/handover.h: what a node takes along when it passes between Slurm and Muster. Pure.
 *
 * NodeRow.manager says which of the two may give the node jobs. That is apart from its drain, which says whether the
 * node works, and so holds in both systems. */
#ifndef PROTO_VALUE_HANDOVER_H
#define PROTO_VALUE_HANDOVER_H

#include <stdbool.h>

#include "proto/base/arena.h"
#include "proto/schema/rows.pb-c.h"

#define MU_MANAGER(name) MU__NODE_MANAGER__MANAGER_##name

static inline bool mu_node_is_of_slurm(const Mu__NodeRow *node)
{
	return node->manager == MU_MANAGER(SLURM);
}

/* "Slurm", "Muster" or NULL. */
const char *mu_node_manager_name(Mu__NodeManager manager);

/* Why NODE must stay out of service in Slurm too, as one line; NULL if it need not. That leaves out silence, and
 * drains that end by themselves. NODE is a stored or a packed row. */
char *mu_node_lasting_drain(const Mu__NodeRow *node, struct mu_arena *arena);

#endif
