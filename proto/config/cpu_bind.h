/* proto/config/cpu_bind.h: the values of CpuBind, which nodes and partitions keep among their extra words. */
#ifndef PROTO_CONFIG_CPU_BIND_H
#define PROTO_CONFIG_CPU_BIND_H

#include "proto/schema/conf.pb-c.h"

#define MU_CPU_BIND_VALUES "none, socket, ldom, core, thread or off"

struct mu_cpu_bind {
	const char *word; /* as in slurm.conf; NULL: the value is invalid or absent */
	const char *name; /* as scontrol shows it and --cpu-bind takes it; NULL: no default binding */
	uint32_t number;  /* in JSON */
	const char *flag; /* in JSON from v0.0.45 */
};

/* TEXT may be NULL. */
struct mu_cpu_bind mu_cpu_bind_parse(const char *text);

/* The word for FLAG, or FLAG itself if it has none. */
const char *mu_cpu_bind_of_flag(const char *flag);

/* NODE may be NULL. */
struct mu_cpu_bind mu_node_cpu_bind(const Mu__NodeConf *node);

struct mu_cpu_bind mu_partition_cpu_bind(const Mu__PartitionConf *partition);

#endif
