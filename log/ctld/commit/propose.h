/* log/ctld/commit/propose.h: interface of propose.c. */
#ifndef LOG_CTLD_COMMIT_PROPOSE_H
#define LOG_CTLD_COMMIT_PROPOSE_H

#include "log/ctld/runtime/ctld.h"
#include "log/ctld/runtime/req.h"

/* Adds one event (and BLOBS before it) to the entry being gathered. REQ may be NULL. */
void ctl_propose_event(struct ctl *c, const Mu__Event *event, struct ctl_req *req);
/* Adds a script or environment of REQ, or a piece of one. REQ may be NULL. */
int ctl_propose_blob(struct ctl *c, struct mu_view blob, struct ctl_req *req);
void ctl_propose_flush(struct ctl *c, bool force);
/* Proposes this leader's LeaderElected, with what has been gathered. */
void ctl_propose_elected(struct ctl *c);
struct ctl_verdicts *ctl_verdicts_at(struct ctl *c, uint64_t pos, bool make);

#endif
