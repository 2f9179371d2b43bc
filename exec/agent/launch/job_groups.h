/* exec/agent/launch/job_groups.h: the groups that a job runs with. They are fixed at its launch on this node. */
#ifndef EXEC_AGENT_LAUNCH_JOB_GROUPS_H
#define EXEC_AGENT_LAUNCH_JOB_GROUPS_H

#include "exec/agent/runtime/agent.h"

/* With disable_send_gids, takes them from this node's name service. False while the job waits for that; its retry
 * timer is then set. If the look-up fails, the controller's list stays. */
bool job_groups_resolve(const struct agent *a, struct agent_attempt *t);

/* Expires the cached users and applies GroupUpdateTime. */
void job_groups_reset_cache(const struct agent *a);

/* With enable_nss_slurm, publishes the user of T, which has its cgroup, as exec/common/identity.h describes. */
int job_groups_publish(const struct agent_attempt *t, struct mu_err *err);

#endif
