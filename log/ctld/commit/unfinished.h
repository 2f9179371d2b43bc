/* log/ctld/commit/unfinished.h: holds the reply to a request whose work goes on in slices (sched/state/work.h).
 *
 * A reply is held for a second at most. If work is left then, it says how much, and the client asks again under the
 * same request ID, so nothing here has to survive a change of leader. Its code is MU_ENOTREADY.
 * Core thread only. */
#ifndef LOG_CTLD_COMMIT_UNFINISHED_H
#define LOG_CTLD_COMMIT_UNFINISHED_H

#include "log/ctld/runtime/ctld.h"

/* Takes REQ, whose event has been applied with an unfinished verdict. */
void ctl_unfinished_hold(struct ctl *c, struct ctl_req *req);
/* Takes REQ if it is in the log and unfinished, or split and all in the log. It is then not logged again. */
bool ctl_unfinished_take(struct ctl *c, struct ctl_req *req);
/* Answers the requests that are finished, or have been held long enough. */
void ctl_unfinished_wake(struct ctl *c);

#endif
