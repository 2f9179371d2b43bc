/* sched/node/node_set.c: see node_set.h. */
#include "sched/node/node_set.h"

#include <strings.h>

#include "proto/value/hostlist.h"
#include "sched/needs/features.h"

static void add_members(const struct sch_state *st, const Mu__NodeSetConf *set, struct mu_arena *arena,
			struct mu_bits *nodes)
{
	bool all = set->nodes && strcasecmp(set->nodes, "ALL") == 0;
	char **names;
	size_t count;

	for (uint32_t i = 0; (all || set->feature) && i < st->node_count; i++)
		if (all || sch__node_has_feature(st->node[i], set->feature, strlen(set->feature)))
			mu_bits_set(nodes, st->node[i]->rank);
	if (all || !set->nodes || mu_hostlist_expand(set->nodes, SCH_NODES_MAX, arena, &names, &count, NULL))
		return;
	for (size_t i = 0; i < count; i++) {
		const struct sch_node *n = sch__node(st, names[i]);

		if (n)
			mu_bits_set(nodes, n->rank);
	}
}

bool sch__node_set_add(const struct sch_state *st, const char *name, struct mu_arena *arena,
		       struct mu_bits *nodes)
{
	const Mu__Config *config = sch__conf(st);
	const struct sch_node *n = sch__node(st, name);

	if (n) {
		mu_bits_set(nodes, n->rank);
		return true;
	}
	for (size_t i = 0; i < config->n_node_set; i++)
		if (sch__same(config->node_set[i]->name, name)) {
			add_members(st, config->node_set[i], arena, nodes);
			return true;
		}
	if (strcasecmp(name, "ALL") != 0)
		return false;
	add_members(st, &(Mu__NodeSetConf){.nodes = "ALL"}, arena, nodes);
	return true;
}

const char *sch__node_set_add_list(const struct sch_state *st, const char *list, struct mu_arena *arena,
				   struct mu_bits *nodes)
{
	const char *unknown = NULL;
	char **names;
	size_t count;

	if (mu_hostlist_expand(list, SCH_NODES_MAX, arena, &names, &count, NULL))
		return list;
	for (size_t i = 0; i < count; i++)
		if (!sch__node_set_add(st, names[i], arena, nodes) && !unknown)
			unknown = names[i];
	return unknown;
}
