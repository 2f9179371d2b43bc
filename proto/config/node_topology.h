/* proto/config/node_topology.h: the switches and blocks that a node names for itself. Pure; results are in ARENA.
 *
 * The text is "TOPOLOGY:UNIT[,TOPOLOGY:UNIT...]". A unit is a block or a leaf switch; the switches above it may precede
 * it, each with a colon. Unless a topology has that name, "default" stands for the cluster's default topology. */
#ifndef PROTO_CONFIG_NODE_TOPOLOGY_H
#define PROTO_CONFIG_NODE_TOPOLOGY_H

#include <stdbool.h>

#include "proto/base/arena.h"
#include "proto/schema/conf.pb-c.h"

#define MU_DEFAULT_TOPOLOGY "default"

enum { MU_NODE_TOPOLOGY_BYTES_MAX = 512 };

struct mu_node_place {
	char *topology, *unit; /* UNIT is "" if the item has no colon */
};

/* Splits TEXT, which may be NULL, and returns the number of its items. */
size_t mu_node_places(const char *text, struct mu_arena *arena, struct mu_node_place **ret);

/* The index of the topology of CONFIG that PLACE names, or -1. */
int mu_node_place_topology(const Mu__Config *config, const struct mu_node_place *place);

/* The unit that TEXT names in the topology of CONFIG with this index, or NULL. It need not exist. */
const char *mu_node_topology_unit(const Mu__Config *config, const char *text, size_t index,
				  struct mu_arena *arena);

/* Whether UNIT can have nodes. */
bool mu_topology_is_leaf(const Mu__SwitchConf *unit);

#endif
