/* proto/config/topology.c: see topology.h. */
#include "proto/config/topology.h"

#include <string.h>

size_t mu_topology_count(const Mu__Config *config)
{
	return 1 + config->n_other_topology;
}

Mu__TopologyConf mu_topology_at(const Mu__Config *config, size_t index)
{
	Mu__TopologyConf topology = MU__TOPOLOGY_CONF__INIT;

	if (index)
		return *config->other_topology[index - 1];
	topology.name = config->topology_name;
	topology.unit = config->topology;
	topology.n_unit = config->n_topology;
	topology.block_size = config->block_size;
	topology.n_block_size = config->n_block_size;
	return topology;
}

int mu_topology_find(const Mu__Config *config, const char *name)
{
	if (!name || !*name)
		return 0;
	for (size_t i = 0; i < mu_topology_count(config); i++) {
		const char *own = mu_topology_at(config, i).name;

		if (own && strcmp(own, name) == 0)
			return (int)i;
	}
	return -1;
}
