/* log/ctld/rpc/member.h: interface of member.c. */
#ifndef LOG_CTLD_RPC_MEMBER_H
#define LOG_CTLD_RPC_MEMBER_H

#include "log/ctld/runtime/ctld.h"
#include "log/ctld/runtime/req.h"

void ctl_member_housekeeping(struct ctl *c);
void ctl_member_from_peer(struct ctl *c, uint64_t from, struct mu_view bytes, struct log_reply_to *reply);
void ctl_member(struct ctl *c, struct ctl_req *req);  /* takes REQ */
void ctl_ping(struct ctl *c, struct ctl_req *req);    /* takes REQ */
void ctl_control(struct ctl *c, struct ctl_req *req); /* takes REQ */
void ctl_digest_ask(struct ctl *c, struct ctl_req *req);
void ctl_digest_check(struct ctl *c, uint64_t pos);
void ctl_digest_from_peer(struct ctl *c, uint64_t from, struct mu_view bytes);

#endif
