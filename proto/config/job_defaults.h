/* proto/config/job_defaults.h: DefCpuPerGPU and DefMemPerGPU, which are keys of their own or parts of JobDefaults. */
#ifndef PROTO_CONFIG_JOB_DEFAULTS_H
#define PROTO_CONFIG_JOB_DEFAULTS_H

#include "proto/config/line_keys.h"

/* The value of KEY for the whole cluster; 0 if it is not set. This searches all keys of G. */
uint64_t mu_cluster_job_default(const Mu__Config *g, enum mu_partition_extra key);
/* The value of KEY in partition C, else CLUSTER_DEFAULT. */
uint64_t mu_job_default(const Mu__PartitionConf *c, enum mu_partition_extra key, uint64_t cluster_default);

#endif
