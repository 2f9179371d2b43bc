/* log/ctld/watch/node_stalls.h: nodes that send heartbeats but wait for a file or program. Core thread only. */
#ifndef LOG_CTLD_WATCH_NODE_STALLS_H
#define LOG_CTLD_WATCH_NODE_STALLS_H

#include "log/ctld/runtime/ctld.h"

/* Takes what a heartbeat of NODE says, directly or through a follower. */
void ctl_node_stalls_set(const char *node, const Mu__NodeBeat *beat);
/* Adds it to a BEAT that is forwarded to the leader at once. */
void ctl_node_stalls_get(const char *node, Mu__NodeBeat *beat);
/* On the leader, raises a warning, or a fault if most nodes cannot start or finish jobs. */
void ctl_node_stalls_housekeeping(struct ctl *c);

#endif
