/* proto/config/cpu_bind.c: see cpu_bind.h. */
#include "proto/config/cpu_bind.h"

#include <strings.h>

#include "proto/config/line_keys.h"

static const struct mu_cpu_bind values[] = {
    {"off", NULL, 0, "CPU_BIND_OFF"},		{"thread", "threads", 2, "CPU_BIND_TO_THREADS"},
    {"core", "cores", 4, "CPU_BIND_TO_CORES"},	{"socket", "sockets", 8, "CPU_BIND_TO_SOCKETS"},
    {"ldom", "ldoms", 16, "CPU_BIND_TO_LDOMS"}, {"none", "none", 32, "CPU_BIND_NONE"},
};

struct mu_cpu_bind mu_cpu_bind_parse(const char *text)
{
	for (size_t i = 0; text && i < sizeof values / sizeof *values; i++)
		if (!strcasecmp(text, values[i].word) ||
		    (values[i].name && !strcasecmp(text, values[i].name)))
			return values[i];
	return (struct mu_cpu_bind){0};
}

const char *mu_cpu_bind_of_flag(const char *flag)
{
	for (size_t i = 0; i < sizeof values / sizeof *values; i++)
		if (!strcasecmp(flag, values[i].flag))
			return values[i].word;
	return flag;
}

struct mu_cpu_bind mu_node_cpu_bind(const Mu__NodeConf *node)
{
	return mu_cpu_bind_parse(mu_node_CpuBind(node));
}

struct mu_cpu_bind mu_partition_cpu_bind(const Mu__PartitionConf *partition)
{
	return mu_cpu_bind_parse(mu_partition_CpuBind(partition));
}
