/* log/ctld/watch/node_clocks.h: a sample of the clocks that nodes send with their requests. Any thread. */
#ifndef LOG_CTLD_WATCH_NODE_CLOCKS_H
#define LOG_CTLD_WATCH_NODE_CLOCKS_H

#include "proto/schema/wire.pb-c.h"

/* REQUEST is an authenticated request of NODE. */
void ctl_node_clocks_add(const char *node, const Mu__Request *request);
/* The lower median of the recent clocks, as of now. If some are checked, only those count. */
void ctl_node_clocks_median(Mu__NodeClocks *ret);

#endif
