/* proto/config/partition_nodes.c: see partition_nodes.h. */
#include "proto/config/partition_nodes.h"

#include <stdbool.h>
#include <string.h>
#include <strings.h>

#include "proto/base/map.h"
#include "proto/value/hostlist.h"

enum { NAMES_MAX = 100000 };

struct selection {
	bool all;
	struct mu_map names, features;
};

const Mu__NodeSetConf *mu_conf_node_set(const Mu__Config *config, const char *name)
{
	for (size_t i = 0; i < config->n_node_set; i++)
		if (config->node_set[i]->name && strcmp(config->node_set[i]->name, name) == 0)
			return config->node_set[i];
	return NULL;
}

char *mu_feature_of_function(const char *name, struct mu_arena *arena)
{
	size_t prefix_len = strlen("feature{"), len = strlen(name);

	if (strncmp(name, "feature{", prefix_len) != 0 || len <= prefix_len + 1 || name[len - 1] != '}')
		return NULL;
	return mu_arena_printf(arena, "%.*s", (int)(len - prefix_len - 1), name + prefix_len);
}

/* Returns the number of names in LIST, unless that is ALL. */
static size_t read_list(struct selection *s, const char *list, struct mu_arena *arena, char ***ret_names)
{
	size_t count = 0;

	if (list && strcasecmp(list, "ALL") == 0)
		s->all = true;
	else if (list && mu_hostlist_expand(list, NAMES_MAX, arena, ret_names, &count, NULL))
		count = 0;
	return count;
}

static void select_set(struct selection *s, const Mu__NodeSetConf *set, struct mu_arena *arena)
{
	char **names = NULL;
	size_t count = read_list(s, set->nodes, arena, &names);

	for (size_t i = 0; i < count; i++)
		mu_map_put_str(&s->names, names[i], s);
	if (set->feature)
		mu_map_put_str(&s->features, set->feature, s);
}

static bool selects(const struct selection *s, const Mu__NodeConf *node)
{
	for (size_t i = 0; i < node->n_feature; i++)
		if (mu_map_get_str(&s->features, node->feature[i]))
			return true;
	return s->all || mu_map_get_str(&s->names, node->name);
}

void mu_partition_extend(const Mu__Config *config, Mu__PartitionConf *part, Mu__NodeConf *const *nodes,
			 size_t count, struct mu_arena *arena)
{
	MU_CLEANUP(mu_map_clear) struct mu_map added = {0};
	struct selection s = {0};
	char **written = NULL, **list = mu_arena_alloc(arena, (part->n_node + count + 1) * sizeof(char *));
	size_t written_count = read_list(&s, part->nodes, arena, &written), len = 0;

	for (size_t i = 0; i < written_count; i++)
		if (mu_conf_node_set(config, written[i]))
			select_set(&s, mu_conf_node_set(config, written[i]), arena);
	for (size_t i = 0; i < count; i++)
		if (selects(&s, nodes[i]))
			mu_map_put_str(&added, nodes[i]->name, &s);
	for (size_t i = 0; i < part->n_node; i++) {
		(void)mu_map_del_str(&added, part->node[i]);
		if (!mu_conf_node_set(config, part->node[i]))
			list[len++] = part->node[i];
	}
	for (size_t i = 0; i < count; i++)
		if (mu_map_del_str(&added, nodes[i]->name))
			list[len++] = nodes[i]->name;
	part->node = list;
	part->n_node = len;
	mu_map_clear(&s.names);
	mu_map_clear(&s.features);
}

void mu_conf_add_nodes(Mu__Config *config, Mu__NodeConf *const *nodes, size_t count, struct mu_arena *arena)
{
	Mu__NodeConf **all = mu_arena_alloc(arena, (config->n_node + count + 1) * sizeof(Mu__NodeConf *));
	Mu__PartitionConf **parts =
	    mu_arena_alloc(arena, (config->n_partition + 1) * sizeof(Mu__PartitionConf *));

	for (size_t i = 0; i < config->n_node + count; i++)
		all[i] = i < config->n_node ? config->node[i] : nodes[i - config->n_node];
	for (size_t i = 0; i < config->n_partition; i++) {
		parts[i] = mu_arena_dup(arena, config->partition[i], sizeof *parts[i]);
		mu_partition_extend(config, parts[i], nodes, count, arena);
	}
	config->node = all;
	config->n_node += count;
	config->partition = parts;
}
