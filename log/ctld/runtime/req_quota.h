/* log/ctld/runtime/req_quota.h: what a request holds of its sender's quotas (quota.h) at the controller that received it.
 * Any thread. */
#ifndef LOG_CTLD_RUNTIME_REQ_QUOTA_H
#define LOG_CTLD_RUNTIME_REQ_QUOTA_H

#include <signal.h>

#include "log/ctld/runtime/ctld.h"
#include "log/ctld/runtime/quota.h"

/* Part of a request. Zero at first. */
struct ctl_req_quota {
	uint64_t owner;
	int64_t held[CTL_QUOTA_COUNT];
	bool
	    may_not_wait; /* a wait for a job beyond the quota: it is answered if it is over, and else refused */
};

/* Divides the controller's memory and its CONNECTIONS between users, and the reserve of nodes and administrators. */
void ctl_req_quota_set_rooms(size_t connections);
/* Whether REQUEST ends jobs or steps, rather than signalling them. */
static inline bool ctl_request_is_cancellation(const Mu__Request *request)
{
	if (request->ask_case != MU__REQUEST__ASK_KILL || !request->kill->signal)
		return false;
	return request->kill->signal->signal == 0 || request->kill->signal->signal == SIGKILL;
}

/* Counts REQ, whose sender is known. IS_RESERVED: that is a node, root or SlurmUser. If it returns false, it has refused
 * and freed REQ. */
bool ctl_req_quota_admit(struct ctl *c, struct ctl_req *req, bool is_reserved);

#endif
