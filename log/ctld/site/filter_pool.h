/* log/ctld/site/filter_pool.h: the queue of requests that wait for muster-filter, and its processes. Core thread only.
 *
 * One process serves all requests, users taking turns: scripts rely on having their data to themselves. If
 * job_submit_processes allows it, another is used while all that are at work have stalled. A user occupies at most one. */
#ifndef LOG_CTLD_SITE_FILTER_POOL_H
#define LOG_CTLD_SITE_FILTER_POOL_H

#include "log/ctld/runtime/req.h"

/* Takes REQ. Later it sets REQ->filter_result to the encoded FilterOutput with the result, and calls RESUME; or it
 * answers REQ itself. A repetition of a request that is still here gets the same result. */
void ctl_filter_pool_add(struct ctl *c, struct ctl_req *req,
			 void (*resume)(struct ctl *c, struct ctl_req *req));
/* Enforces the time limits. */
void ctl_filter_pool_housekeeping(struct ctl *c);
/* Kills the processes. */
void ctl_filter_pool_stop(void);

#endif
