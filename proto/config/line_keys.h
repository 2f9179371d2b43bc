/* proto/config/line_keys.h: the keys of line_keys.def that nodes and partitions store in their list `extra`. Pure.
 *
 * Each key that has an effect gets a getter, mu_node_KEY(node) or mu_partition_KEY(partition):
 *
 *   TEXT   borrowed text; NULL if the key is absent
 *   YESNO  bool; false if it is absent
 *
 * Tables use MU_NODE_EXTRA_KEY and MU_PARTITION_EXTRA_KEY with the functions below. NODE and PARTITION may be NULL. */
#ifndef PROTO_CONFIG_LINE_KEYS_H
#define PROTO_CONFIG_LINE_KEYS_H

#include <stdbool.h>

#include "proto/base/arena.h"
#include "proto/schema/conf.pb-c.h"

enum mu_node_extra {
#define MU_NODE_EXTRA(name, ...) MU_NODE_EXTRA_##name,
#include "proto/config/line_keys.def"
};

enum mu_partition_extra {
#define MU_PARTITION_EXTRA(name, ...) MU_PARTITION_EXTRA_##name,
#include "proto/config/line_keys.def"
};

const char *mu_node_extra_name(enum mu_node_extra key);
const char *mu_partition_extra_name(enum mu_partition_extra key);
const char *mu_node_extra(const Mu__NodeConf *node, enum mu_node_extra key);
const char *mu_partition_extra(const Mu__PartitionConf *partition, enum mu_partition_extra key);

/* Whether VALUE, which may be NULL, is YES in any letter case. */
bool mu_extra_is_yes(const char *value);

/* Replaces *LIST by a copy in ARENA without the key NAME, to which NAME=VALUE is appended unless VALUE is NULL. Both
 * texts are borrowed. */
void mu_extra_replace(Mu__KeyValue ***list, size_t *count, const char *name, const char *value,
		      struct mu_arena *arena);

#define LINE__GETTER(type, function, message, value)     \
	static inline type function(const message *line) \
	{                                                \
		return value;                            \
	}
#define LINE__TEXT(function, message, value) LINE__GETTER(const char *, function, message, value)
#define LINE__YESNO(function, message, value) LINE__GETTER(bool, function, message, mu_extra_is_yes(value))
#define LINE__IGNORED(function, message, value)

#define MU_NODE_EXTRA(name, type, ...) \
	LINE__##type(mu_node_##name, Mu__NodeConf, mu_node_extra(line, MU_NODE_EXTRA_##name))
#define MU_PARTITION_EXTRA(name, type, ...)                  \
	LINE__##type(mu_partition_##name, Mu__PartitionConf, \
		     mu_partition_extra(line, MU_PARTITION_EXTRA_##name))
#include "proto/config/line_keys.def"

#endif
