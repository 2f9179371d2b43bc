/* proto/config/topology.h: the topologies of a configuration. Pure; results borrow from the configuration. */
#ifndef PROTO_CONFIG_TOPOLOGY_H
#define PROTO_CONFIG_TOPOLOGY_H

#include "proto/schema/conf.pb-c.h"

/* Topology 0 is the cluster's default, which may be flat and may have no name. */
size_t mu_topology_count(const Mu__Config *config);
Mu__TopologyConf mu_topology_at(const Mu__Config *config, size_t index);
/* The index of NAME; 0 for NULL or ""; -1 if there is none. */
int mu_topology_find(const Mu__Config *config, const char *name);

#endif
