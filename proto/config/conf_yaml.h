/* proto/config/conf_yaml.h: topology.yaml, for the configuration parser. */
#ifndef PROTO_CONFIG_CONF_YAML_H
#define PROTO_CONFIG_CONF_YAML_H

#include "proto/config/conf_impl.h"

#define CONF__TOPOLOGY_YAML "topology.yaml"

/* Gives TAKE the TopologyName, SwitchName, BlockName and BlockSizes lines that TEXT stands for. */
int conf__read_topology_yaml(struct conf *c, const char *text,
			     int (*take)(struct conf *, struct conf__line *));

#endif
