/* log/previous/ctld/window.h: for how long a server accepts the requests of release 0.7.0, which have no TLS.
 *
 * It does below feature version 9. The entry that raises the version to 9 opens a window, and the leader sets its end to a
 * week after the last node has registered with this release. A cluster that begins at version 9 has no window. */
#ifndef LOG_PREVIOUS_CTLD_WINDOW_H
#define LOG_PREVIOUS_CTLD_WINDOW_H

#include "log/ctld/runtime/ctld.h"

#define PREVIOUS_REFUSAL                                                   \
	"This cluster accepts only TLS, which Muster " MU_PREVIOUS_VERSION \
	" and earlier lack; upgrade Muster on this host"

enum { PREVIOUS_CLUSTERS_MAX = 64 };

/* Takes the window from ST, on the thread that owns it. CLUSTER is 0, or the index of a history server's cluster. */
void previous_window_follow(unsigned cluster, const struct sch_state *st);
/* Whether the window of any cluster is open. Any thread. */
bool previous_window_is_open(int64_t now_usec);
/* Whether the controller CTL may speak with controllers of that release: the hook of log/raft/replica.h. Core thread. */
bool previous_window_allows_peers(void *ctl);

/* Adds the event that opens the window to the entry being gathered, behind the one that raises the version. Core thread. */
void previous_window_open(struct ctl *c);
/* The leader sets the end of the window when that is due. Core thread. */
void previous_window_housekeeping(struct ctl *c);
/* On the leader, a node for which the window stays open, or NULL. Core thread. */
const char *previous_window_awaited(const struct ctl *c);

#endif
