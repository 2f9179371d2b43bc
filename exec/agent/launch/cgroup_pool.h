/* exec/agent/launch/cgroup_pool.h: the cgroups of finished batch jobs that wait for other jobs during a burst.
 *
 * They lie beside those of the jobs, as idle_TAG_N, and go only to a job of the same user with the same CPUs.
 * TAG stands for the node, because other agents may share the directory.
 * exec/cgroup/cgroup_reuse.h says which are kept. An agent that starts removes them as strays. Main thread only. */
#ifndef EXEC_AGENT_LAUNCH_CGROUP_POOL_H
#define EXEC_AGENT_LAUNCH_CGROUP_POOL_H

#include "exec/agent/runtime/agent.h"

/* Makes the cgroups of T as exe_cgroup_make does, but from idle ones if there are any. Sets T->keeps_cgroups if they
 * may be kept after its end. Unless LABEL is NULL, the path is vacant and is claimed with it (exec/cgroup/cgroup_label.h). */
int cgroup_pool_make(const struct agent *a, struct agent_attempt *t, const char *label,
		     const struct exe_cgroup_limits *limits, struct mu_err *err);
/* Call this when the steps of T have ended. False if its cgroups are still to be removed. */
bool cgroup_pool_keep(const struct agent *a, struct agent_attempt *t);
/* Whether NAME is that of an idle cgroup of this node. */
bool cgroup_pool_is_idle_name(const struct agent *a, const char *name);

/* Removes those whose time is over. */
void cgroup_pool_timer(int64_t now_boot_usec);
int64_t cgroup_pool_due(void);

#endif
