/* The identity of a user for whom root creates jobs. On the leader's core thread. */
#ifndef LOG_CTLD_RPC_JOB_OWNER_H
#define LOG_CTLD_RPC_JOB_OWNER_H

#include "log/ctld/runtime/req.h"

/* Both return 0, an error, or CTL_LATER, and AGAIN is called with REQ to start over. Memory is REQ's. */

/* Adds the name and the groups of OWNER->uid. Without OWNER->has_gid, the group is the user's primary one. */
int ctl_job_owner_find(struct ctl *c, struct ctl_req *req, ctl_fn again, Mu__Author *owner,
		       struct mu_err *err);
/* For the submission of a job that moves from Slurm: makes its owner the author of EVENT. */
int ctl_job_owner_of_moved(struct ctl *c, struct ctl_req *req, ctl_fn again, Mu__Event *event,
			   struct mu_err *err);

#endif
