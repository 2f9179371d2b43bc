/* log/ctld/view/read.h: interface of read.c. */
#ifndef LOG_CTLD_VIEW_READ_H
#define LOG_CTLD_VIEW_READ_H

#include "log/ctld/runtime/ctld.h"
#include "log/ctld/runtime/req.h"

int ctl_readers_start(struct ctl *c, struct mu_err *err);
void ctl_readers_stop(struct ctl *c);
void ctl_read(struct ctl *c,
	      struct ctl_req *req); /* any thread: takes REQ; refused as busy when the queue is full */
/* Core thread. Takes REQ, sets its pos to the leader's commit position, or to 0 if no leader answers, and passes
 * it to THEN. This controller may not have applied that position yet. */
void ctl_read_position(struct ctl *c, struct ctl_req *req, void (*then)(struct ctl *c, struct ctl_req *req));
/* Appends the stored script or environment HASH to OUT. Reads the disk. */
int ctl_read_blob(struct ctl *c, const uint8_t *hash, struct mu_buf *out, struct mu_err *err);
void ctl_read_housekeeping(struct ctl *c);
void ctl_read_wake(struct ctl *c); /* entries may have come that somebody waits for */
void ctl_readpos_from_peer(struct ctl *c, struct log_reply_to *reply);

#endif
