/* exec/agent/launch/job_cgroup.h: which cgroup a run has. runtime/job_scope.h shows both layouts.
 *
 * A path in Muster's layout names one run of one node. A path in Slurm's names only a job ID, so it may also be that of
 * the job's last or next run, of a job of Slurm, or of another agent on this host. Two rules keep them apart:
 *
 * - A run holds such a path only while the cgroup has its label, which is its path in Muster's layout. Before and after
 *   that, T->cgroup is the path in Muster's layout, so no other code can reach a stranger's processes through it.
 * - A run that cannot have its path in Slurm's layout gets the one in Muster's.
 *
 * Main thread only. */
#ifndef EXEC_AGENT_LAUNCH_JOB_CGROUP_H
#define EXEC_AGENT_LAUNCH_JOB_CGROUP_H

#include "exec/agent/runtime/agent.h"

/* Creates the top of Slurm's layout as soon as it is to be used, because some exporters look for it only when they start. */
void job_cgroup_prepare(struct agent *a);

/* The path that the record of a new run names, in ARENA. Starts the systemd scope again if it was stopped. */
char *job_cgroup_choose(struct agent *a, const Mu__AttemptOrder *order, struct mu_arena *arena);
/* Sets T->cgroup of a run that holds no path of Slurm's layout, or no longer does. */
void job_cgroup_reset(const struct agent *a, struct agent_attempt *t);
/* For a run that an earlier agent may have started, with or without a record: takes back the cgroup that has its label. */
void job_cgroup_recover(const struct agent *a, struct agent_attempt *t);

/* Makes the cgroups of T as exe_cgroup_make does. */
int job_cgroup_make(struct agent *a, struct agent_attempt *t, const struct exe_cgroup_limits *limits,
		    struct mu_err *err);

/* Visits this node's cgroups in Slurm's layout. NAME is job_ID_RUN, or the name of an idle one. */
typedef void (*job_cgroup_visit)(void *arg, const char *path, const char *name);
void job_cgroup_each_labelled(const struct agent *a, job_cgroup_visit visit, void *arg);

/* Removes the empty uid_UID of cgroup v1, a minute after a job was started below one, and then every minute while the
 * node has jobs. Removing them with each job would make short jobs much more expensive. */
void job_cgroup_timer(const struct agent *a, int64_t now_boot_usec);
/* For an agent that stops without jobs. */
void job_cgroup_close(const struct agent *a);

#endif
