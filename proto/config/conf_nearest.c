/* proto/config/conf_nearest.c: finds the node that a host without a NodeName line was probably meant to be. */
#include <string.h>
#include <strings.h>

#include "proto/config/conf.h"
#include "proto/config/conf_fold.h"
#include "proto/config/conf_impl.h"
#include "proto/value/hostlist.h"

enum { NODES_MAX = 1 << 20, LIST_BYTES_MAX = 60 };

static bool has_same_first_label(const char *a, const char *b)
{
	size_t len = strcspn(a, ".");

	return strcspn(b, ".") == len && strncasecmp(a, b, len) == 0;
}

const char *mu_conf_nearest_nodes(const Mu__Config *config, const char *host, struct mu_arena *arena)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf list = {0};
	Mu__Config *expanded = NULL;

	if (mu_conf_expand(config, NODES_MAX, arena, &expanded, NULL) || !expanded->n_node)
		return "";
	const char **names = (const char **)mu_arena_alloc(arena, expanded->n_node * sizeof *names);

	for (size_t i = 0; i < expanded->n_node; i++) {
		names[i] = expanded->node[i]->name;
		if (has_same_first_label(names[i], host))
			return mu_arena_strdup(arena, names[i]);
	}
	const char *nearest = conf__nearest(host, names, expanded->n_node);

	if (nearest)
		return mu_arena_strdup(arena, nearest);
	mu_hostlist_fold(names, expanded->n_node, &list);
	return mu_arena_printf(arena, "%.*s%s", LIST_BYTES_MAX, (const char *)list.data,
			       list.len > LIST_BYTES_MAX ? "..." : "");
}
