/* exec/agent/device_check.h: whether this host can confine devices.
 *
 * A host may have cgroups, but no devices controller or no right to load an eBPF filter, as in a container. Unless the
 * site's file requires confinement (mu_cgroup_conf_is_required), such a node runs its jobs with open devices. */
#ifndef EXEC_AGENT_DEVICE_CHECK_H
#define EXEC_AGENT_DEVICE_CHECK_H

#include "exec/agent/runtime/agent.h"

/* Sets A's confines_devices, and logs an error if the host is what prevents it. Needs the cgroups and the inventory. */
void device_check(struct agent *a);

#endif
