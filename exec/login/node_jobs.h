/* exec/login/node_jobs.h: a user's running jobs on this node, read from the spool. No daemon is asked. */
#ifndef EXEC_LOGIN_NODE_JOBS_H
#define EXEC_LOGIN_NODE_JOBS_H

#include "exec/cgroup/cgroup.h"
#include "exec/common/shepherd.pb-c.h"
#include "proto/base/arena.h"

struct node_job {
	struct node_job *next; /* the next older one */
	const char *dir;
	const Mu__StepOrder *step; /* its extern step */
	const Mu__AttemptRecord *record;
};

/* The spool directory of NODE. Without NODE it is that of the node with this host's name, or of the only node on
 * this host. 0, or MU_ENOENT if no such agent has run since the host booted. */
int node_spool_find(const char *run_dir, const char *node, struct mu_arena *arena, const char **ret,
		    struct mu_err *err);

/* The jobs of UID that have an extern step and are neither suspended nor ending, newest first. 0 or MU_EIO. */
int node_jobs_list(const char *spool, const struct exe_cgroup_host *host, uid_t uid, struct mu_arena *arena,
		   struct node_job **ret, struct mu_err *err);

/* Whether the job in DIR would still be listed. */
bool node_job_is_running(const char *dir, const struct exe_cgroup_host *host, uid_t uid);

#endif
