/* log/ctld/rpc/poll.h: interface of poll.c. */
#ifndef LOG_CTLD_RPC_POLL_H
#define LOG_CTLD_RPC_POLL_H

#include "log/ctld/runtime/ctld.h"
#include "log/ctld/runtime/req.h"

void ctl_poll_add(struct ctl *c, struct ctl_req *req); /* takes REQ */
void ctl_poll_changes(struct ctl *c, const struct sch_changes *changes);
void ctl_poll_wake(struct ctl *c);
void ctl_poll_housekeeping(struct ctl *c);
void ctl_heard_from_peer(struct ctl *c, struct mu_view bytes);
/* Counts a heartbeat of NODE that came without a poll that is served. */
void ctl_poll_note_heard(struct ctl *c, const char *node);

#endif
