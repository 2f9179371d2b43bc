/* log/ctld/watch/replica_nodes.h: takes the replicas of a silent node off the list of addresses, long before SlurmdTimeout.
 *
 * Such nodes poll every two seconds. Their silence counts only while the leader could have heard them, and not while it hears none
 * of several. This ends no job: a node that returns reports its replicas as ready again. Core thread only. */
#ifndef LOG_CTLD_WATCH_REPLICA_NODES_H
#define LOG_CTLD_WATCH_REPLICA_NODES_H

#include "log/ctld/runtime/ctld.h"

/* The longest that a poll of NODE may wait, if others may wait for WAIT_MSEC. */
int64_t ctl_replica_nodes_poll_msec(const struct ctl *c, const char *node, int64_t wait_msec);
/* NODE has polled this controller, or another one. */
void ctl_replica_nodes_heard(const char *node);
void ctl_replica_nodes_housekeeping(struct ctl *c);

#endif
