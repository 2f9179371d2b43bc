/* proto/config/cpu_bind.c: see cpu_bind.h. */
#include "proto/config/cpu_bind.h"

#include <strings.h>

#include "proto/config/line_keys.h"

struct mu_cpu_bind mu_cpu_bind_parse(const char *text)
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

struct mu_cpu_bind mu_node_cpu_bind(const Mu__NodeConf *node)
{
	return mu_cpu_bind_parse(mu_node_CpuBind(node));
}

struct mu_cpu_bind mu_partition_cpu_bind(const Mu__PartitionConf *partition)
{
	return mu_cpu_bind_parse(mu_partition_CpuBind(partition));
}
