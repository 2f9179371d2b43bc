/* exec/agent/runtime/kernel_check.h: what this host's kernel lacks. */
#ifndef EXEC_AGENT_RUNTIME_KERNEL_CHECK_H
#define EXEC_AGENT_RUNTIME_KERNEL_CHECK_H

#include "exec/cgroup/cgroup.h"

/* Logs each missing feature and its consequence. Call once at start-up. */
void kernel_check(const struct exe_cgroup_host *host);

#endif
