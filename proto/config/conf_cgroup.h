/* proto/config/conf_cgroup.h: which keys of cgroup.conf(5) act, and the memory limits that they give a job or step.
 * Pure. */
#ifndef PROTO_CONF_CGROUP_H
#define PROTO_CONF_CGROUP_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/base/err.h"
#include "proto/config/keys.h"

struct mu_memory_limits {
	uint64_t ram_bytes;  /* 0: no limit, and the other fields are zero */
	uint64_t soft_bytes; /* 0: the same as RAM_BYTES */
	uint64_t swap_bytes; /* in addition to RAM_BYTES */
	bool swap_unlimited;
	bool has_swappiness;
	uint32_t swappiness;
};

/* Whether KEY belongs in cgroup.conf. */
bool mu_conf_is_cgroup_key(const char *key);

/* Whether the nodes run their jobs without cgroups. */
bool mu_cgroup_conf_is_disabled(const Mu__Config *config);

/* Whether KEY, one of the four Constrain keys, acts. Devices are confined unless the file says ConstrainDevices=no or
 * CgroupPlugin=disabled. For the others, a file that names its TaskPlugin needs task/cgroup and a written yes, as in Slurm. */
bool mu_cgroup_conf_is_on(const Mu__Config *config, enum mu_conf_key key);

/* Whether KEY acts, and a node that cannot enforce it must run no jobs. That is not so for devices in a file that
 * names its TaskPlugin and does not write ConstrainDevices. */
bool mu_cgroup_conf_is_required(const Mu__Config *config, enum mu_conf_key key);

/* Checks VALUE if KEY is a numeric memory key. 0 or MU_EINVAL. */
int mu_cgroup_conf_check(enum mu_conf_key key, const char *value, struct mu_err *err);

/* If KEY is set in CONFIG but another key disables it, the name of that other key. Otherwise NULL. */
const char *mu_cgroup_conf_disabled_by(const Mu__Config *config, enum mu_conf_key key);

/* The limits for ALLOCATED_MIB on a node whose RealMemory is NODE_MIB. ALLOCATED_MIB is 0 for a job that was
 * allocated no memory; only an explicit MaxRAMPercent or MaxSwapPercent limits such a job. */
void mu_cgroup_conf_limits(const Mu__Config *config, uint64_t node_mib, uint64_t allocated_mib,
			   struct mu_memory_limits *ret);

#endif
