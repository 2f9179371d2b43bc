/* proto/config/partition_nodes.h: the nodes that a partition gets through Nodes=ALL or a NodeSet. Pure. */
#ifndef PROTO_CONFIG_PARTITION_NODES_H
#define PROTO_CONFIG_PARTITION_NODES_H

#include "proto/base/arena.h"
#include "proto/schema/conf.pb-c.h"

/* NULL if CONFIG has no such set. */
const Mu__NodeSetConf *mu_conf_node_set(const Mu__Config *config, const char *name);

/* The feature that NAME stands for if it has the form feature{FEATURE}, in ARENA; otherwise NULL. */
char *mu_feature_of_function(const char *name, struct mu_arena *arena);

/* Appends to PART->node those of the COUNT NODES that it lacks and that PART->nodes selects through ALL or a set of
 * CONFIG. Takes the names of sets out of PART->node. The list is new, in ARENA, and borrows the names. */
void mu_partition_extend(const Mu__Config *config, Mu__PartitionConf *part, Mu__NodeConf *const *nodes,
			 size_t count, struct mu_arena *arena);

/* Appends NODES to CONFIG, which is expanded, and to its partitions. Lists and partitions are replaced by copies in ARENA. */
void mu_conf_add_nodes(Mu__Config *config, Mu__NodeConf *const *nodes, size_t count, struct mu_arena *arena);

#endif
