/* log/ctld/watch/progress.h: judges whether this controller gets work done, and makes it step aside if not. */
#ifndef LOG_CTLD_WATCH_PROGRESS_H
#define LOG_CTLD_WATCH_PROGRESS_H

#include "log/ctld/runtime/ctld.h"

/* Raises and clears the conditions, and hands the leadership to a fitter controller. Core thread. */
void ctl_progress_housekeeping(struct ctl *c);
/* For how long the leader has had entries in flight without committing one. Core thread. */
int64_t ctl_commit_wait_msec(void);
/* Whether a leader that has no fault of its own could leave the leadership to controller ID. Core thread. */
bool ctl_peer_can_lead(struct ctl *c, uint64_t id);

/* Whether agents should poll another controller. Any thread. */
bool ctl_sends_agents_away(void);
/* Whether this controller does not serve, and another one does. Any thread. */
bool ctl_defers_to_peer(void);
/* If another controller should serve REQ, which has just arrived, answers it so and returns true. Any thread. */
bool ctl_send_away(struct ctl *c, struct ctl_req *req);

#endif
