/* exec/agent/runtime/job_scope.h: where a node's job cgroups are created.
 *
 * systemd owns the root of the cgroup tree, so on a systemd host the agent asks for a transient scope with
 * Delegate=yes (CGROUP_DELEGATION, "Three Scenarios", option 3). The scope is independent of the agent's own
 * unit: it outlives the agent, and an agent started by hand gets one too.
 *
 *   system.slice/muster-jobs-CLUSTER-NODE.scope/
 *     muster_CLUSTER/NODE.stepd/                 step daemons, and a sleeping process that keeps the scope alive
 *     muster_CLUSTER/NODE/job_ID_RUN/step_N/     tasks
 *
 * Without systemd, muster_CLUSTER is at the root and step daemons stay in the agent's cgroup. Each job's
 * record names its cgroup, so jobs in both places can run side by side.
 *
 * That is Muster's own layout. In Slurm's, step daemons stay where they are, and tasks are in one of these:
 *
 *   slurm/uid_UID/job_ID/step_N/                   cgroup v1
 *   system.slice/slurmstepd.scope/job_ID/step_N/   cgroup v2
 *
 * Slurm may use the same directories at the same time. So, like Slurm, the agent shares a slurmstepd.scope that it finds,
 * and never ends it. No job starts in a scope that systemd would stop after an OOM kill. */
#ifndef EXEC_JOB_SCOPE_H
#define EXEC_JOB_SCOPE_H

#include "exec/cgroup/cgroup.h"
#include "proto/base/err.h"
#include "proto/schema/conf.pb-c.h"

struct job_scope {
	char root_path[EXE_CGROUP_PATH];   /* the node's cgroup when there is no scope */
	char node_path[EXE_CGROUP_PATH];   /* the parent of new jobs' cgroups */
	char daemon_path[EXE_CGROUP_PATH]; /* the cgroup of step daemons; "": there is no scope */
	char slurm_path[EXE_CGROUP_PATH];  /* the top of Slurm's layout; "": the node has no cgroups */
	bool slurm_is_open;
	int64_t slurm_retry_usec; /* monotonic; 0: the last try to open it did not fail */
};

/* Finds or starts the scope. Blocks for up to SystemdTimeout. If systemd fails, this logs the reason and uses
 * the root, or returns MU_EIO with IgnoreSystemdOnFailure=no. SCOPE is usable in either case. */
int job_scope_open(struct job_scope *scope, const Mu__Config *config, const char *cluster, const char *node,
		   struct mu_err *err);

/* The same for a node without cgroups, whose jobs get groups of exec/cgroup/marked.h. */
void job_scope_open_marked(struct job_scope *scope, const char *cluster, const char *node);

/* True if the scope was stopped after job_scope_open, which must then be called again. */
bool job_scope_is_stopped(const struct job_scope *scope);

/* Sets SCOPE's slurm_path. EMULATED nodes share a host, so theirs has the names of the node and the cluster. */
void job_scope_name_slurm(struct job_scope *scope, const struct exe_cgroup_host *host, const char *cluster,
			  const char *node, bool emulated);

/* Creates slurm_path unless it is there, with systemd if job_scope_open has used that. Blocks for up to SystemdTimeout.
 * A failure is logged. For a minute or more, job_scope_slurm_has_failed is then true, and this returns false at once. */
bool job_scope_open_slurm(struct job_scope *scope, const struct exe_cgroup_host *host,
			  const Mu__Config *config);
bool job_scope_slurm_has_failed(const struct job_scope *scope);

/* For a node without jobs: removes its empty cgroups and lets the scope end. */
void job_scope_close(const struct job_scope *scope, const struct exe_cgroup_host *host);

#endif
