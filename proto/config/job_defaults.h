/* proto/config/job_defaults.h: DefCpuPerGPU and DefMemPerGPU, which are keys of their own or parts of JobDefaults. */
#ifndef PROTO_CONFIG_JOB_DEFAULTS_H
#define PROTO_CONFIG_JOB_DEFAULTS_H

#include "proto/config/line_keys.h"

/* The value of KEY in partition C, else in the whole configuration G; 0 if it is not set. */
uint64_t mu_job_default(const Mu__Config *g, const Mu__PartitionConf *c, enum mu_partition_extra key);

#endif
