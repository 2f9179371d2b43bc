/* proto/config/cpu_bind.h: the values of CpuBind, which nodes and partitions keep among their extra words. */
#ifndef PROTO_CONFIG_CPU_BIND_H
#define PROTO_CONFIG_CPU_BIND_H

#include <string.h>
#include <strings.h>

#include "proto/schema/conf.pb-c.h"

#define MU_CPU_BIND_VALUES "none, socket, ldom, core, thread or off"

struct mu_cpu_bind {
	const char *word; /* as in slurm.conf; NULL: the value is invalid or absent */
	const char *name; /* as scontrol shows it and --cpu-bind takes it; NULL: no default binding */
	uint32_t number;  /* in JSON */
};

static inline struct mu_cpu_bind mu_cpu_bind_parse(const char *text)
{
	static const struct mu_cpu_bind values[] = {{"off", NULL, 0},	   {"thread", "threads", 2},
						    {"core", "cores", 4},  {"socket", "sockets", 8},
						    {"ldom", "ldoms", 16}, {"none", "none", 32}};

	for (size_t i = 0; text && i < sizeof values / sizeof *values; i++)
		if (!strcasecmp(text, values[i].word) ||
		    (values[i].name && !strcasecmp(text, values[i].name)))
			return values[i];
	return (struct mu_cpu_bind){0};
}

static inline struct mu_cpu_bind mu_cpu_bind_find(Mu__KeyValue *const *extra, size_t count)
{
	for (size_t i = 0; i < count; i++)
		if (extra[i]->key && strcmp(extra[i]->key, "CpuBind") == 0)
			return mu_cpu_bind_parse(extra[i]->value);
	return (struct mu_cpu_bind){0};
}

/* NODE may be NULL. */
static inline struct mu_cpu_bind mu_node_cpu_bind(const Mu__NodeConf *node)
{
	return node ? mu_cpu_bind_find(node->extra, node->n_extra) : (struct mu_cpu_bind){0};
}

static inline struct mu_cpu_bind mu_partition_cpu_bind(const Mu__PartitionConf *partition)
{
	return mu_cpu_bind_find(partition->extra, partition->n_extra);
}

#endif
