/* log/ctld/commit/decide.h: interface of decide.c. */
#ifndef LOG_CTLD_COMMIT_DECIDE_H
#define LOG_CTLD_COMMIT_DECIDE_H

#include "log/ctld/runtime/ctld.h"

void ctl_decide(struct ctl *c);
/* Whether the state has something to decide. */
bool ctl_wants_decide(const struct ctl *c);
/* Why the leader must not decide now, as a clause for administrators; or NULL. */
const char *ctl_decide_obstacle(const struct ctl *c);
/* Proposes a tick if the state needs one, or a purge does at PURGE_DUE_USEC, which is 0 if none waits. */
void ctl_due(struct ctl *c, int64_t purge_due_usec);

#endif
