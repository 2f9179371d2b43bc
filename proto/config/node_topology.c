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

int mu_node_place_topology(const Mu__Config *config, const struct mu_node_place *place)
{
	const char *name = place->topology;
	int index = *name ? mu_topology_find(config, name) : -1;

	return index < 0 && strcmp(name, MU_DEFAULT_TOPOLOGY) == 0 ? 0 : index;
}

const char *mu_node_topology_unit(const Mu__Config *config, const char *text, size_t index,
				  struct mu_arena *arena)
{
	struct mu_node_place *places = NULL;
	size_t count = mu_node_places(text, arena, &places);

	for (size_t i = 0; i < count; i++)
		if (mu_node_place_topology(config, &places[i]) == (int)index)
			return places[i].unit;
	return NULL;
}

bool mu_topology_is_leaf(const Mu__SwitchConf *unit)
{
	return unit->name && (!unit->switches || !*unit->switches);
}
