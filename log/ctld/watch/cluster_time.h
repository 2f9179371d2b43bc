/* log/ctld/watch/cluster_time.h: keeps the cluster's time by the rule in time_rule.h. runtime/clock.h reads it.
 * Only the leader accepts a large step; the others take it from the leader. Core thread only. */
#ifndef LOG_CTLD_WATCH_CLUSTER_TIME_H
#define LOG_CTLD_WATCH_CLUSTER_TIME_H

#include "log/ctld/runtime/ctld.h"

/* Returns whether a new leader may stamp its first entry. If its time is unverified, it waits a little for nodes. */
bool ctl_cluster_time_update(struct ctl *c);
/* Sets the cluster's time to the controllers' wall clock, and answers REQ. On the leader. */
void ctl_cluster_time_confirm(struct ctl *c, struct ctl_req *req);

#endif
