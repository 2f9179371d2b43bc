/* proto/config/node_features.h: a node's active features, which are those that jobs can select. Pure. */
#ifndef PROTO_CONFIG_NODE_FEATURES_H
#define PROTO_CONFIG_NODE_FEATURES_H

#include <stdbool.h>
#include <string.h>

#include "proto/base/arena.h"
#include "proto/schema/conf.pb-c.h"

/* Whether LIST has the feature that is the LEN bytes at NAME. */
static inline bool mu_features_have(char *const *list, size_t count, const char *name, size_t len)
{
	for (size_t i = 0; i < count; i++)
		if (strlen(list[i]) == len && memcmp(list[i], name, len) == 0)
			return true;
	return false;
}

static inline bool mu_feature_is_inactive(const Mu__NodeConf *node, const char *name, size_t len)
{
	return node && mu_features_have(node->inactive_feature, node->n_inactive_feature, name, len);
}

/* Returns their number. NODE may be NULL. The list is in ARENA, and the names are NODE's. */
static inline size_t mu_active_features(const Mu__NodeConf *node, struct mu_arena *arena, char ***ret)
{
	size_t available = node ? node->n_feature : 0, count = 0;

	*ret = mu_arena_alloc(arena, (available + 1) * sizeof(char *));
	for (size_t i = 0; i < available; i++)
		if (!mu_feature_is_inactive(node, node->feature[i], strlen(node->feature[i])))
			(*ret)[count++] = node->feature[i];
	return count;
}

#endif
