/* proto/config/node_topology.c: see node_topology.h. */
#include "proto/config/node_topology.h"

#include <string.h>

#include "proto/config/topology.h"

size_t mu_node_places(const char *text, struct mu_arena *arena, struct mu_node_place **ret)
{
	size_t count = 0, room = 1;

	if (!text || !*text)
		return 0;
	for (const char *comma = strchr(text, ','); comma; comma = strchr(comma + 1, ','))
		room++;
	struct mu_node_place *places = mu_arena_alloc(arena, room * sizeof *places);

	for (char *rest = mu_arena_strdup(arena, text); rest; count++) {
		char *item = strsep(&rest, ","), *last_colon = strrchr(item, ':');

		places[count].unit = last_colon ? last_colon + 1 : "";
		places[count].topology = strsep(&item, ":");
	}
	*ret = places;
	return count;
}

static int find_topology(const Mu__Config *config, const char *name)
{
	int index = *name ? mu_topology_find(config, name) : -1;

	return index < 0 && strcmp(name, MU_DEFAULT_TOPOLOGY) == 0 ? 0 : index;
}

const char *mu_node_topology_unit(const Mu__Config *config, const char *text, size_t index,
				  struct mu_arena *arena)
{
	struct mu_node_place *places = NULL;
	size_t count = mu_node_places(text, arena, &places);

	for (size_t i = 0; i < count; i++)
		if (find_topology(config, places[i].topology) == (int)index)
			return places[i].unit;
	return NULL;
}

bool mu_topology_is_leaf(const Mu__SwitchConf *unit)
{
	return unit->name && (!unit->switches || !*unit->switches);
}

static bool has_leaf(Mu__TopologyConf topology, const char *name)
{
	for (size_t i = 0; i < topology.n_unit; i++)
		if (mu_topology_is_leaf(topology.unit[i]) && strcmp(topology.unit[i]->name, name) == 0)
			return true;
	return false;
}

int mu_node_topology_check(const Mu__Config *config, const char *text, struct mu_arena *arena,
			   struct mu_err *err)
{
	struct mu_node_place *places = NULL;
	size_t count = mu_node_places(text, arena, &places);

	for (size_t i = 0; i < count; i++) {
		const struct mu_node_place *place = &places[i];
		int index = find_topology(config, place->topology);

		if (index < 0)
			return mu_fail(err, MU_EINVAL,
				       "Unknown topology %.60s: correct Topology= of slurmd, or add it to "
				       "topology.yaml",
				       place->topology);
		if (!has_leaf(mu_topology_at(config, (size_t)index), place->unit))
			return mu_fail(
			    err, MU_EINVAL,
			    "Unknown block or leaf switch %.60s: correct Topology= of slurmd, or add it "
			    "to topology %.60s",
			    place->unit, place->topology);
	}
	return 0;
}
