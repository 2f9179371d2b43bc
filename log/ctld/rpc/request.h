/* log/ctld/rpc/request.h: interface of request.c. */
#ifndef LOG_CTLD_RPC_REQUEST_H
#define LOG_CTLD_RPC_REQUEST_H

#include "log/ctld/runtime/ctld.h"
#include "log/ctld/runtime/req.h"

int ctl_conf_fits(const Mu__Config *config, struct mu_err *err); /* 0, or MU_ELIMIT with the sentence */
void ctl_req_dispatch(struct ctl *c, struct ctl_req *req);	 /* core thread: takes REQ */
void ctl_req_retry_waiting(struct ctl *c);
void ctl_req_send_slice(struct ctl *c); /* of the first of those that are sending */
void ctl_req_landed(struct ctl *c,
		    struct ctl_req *req); /* all its events are settled: a copy of it may go on */
void ctl_req_from_peer(struct ctl *c, struct mu_view bytes, struct log_reply_to *reply);

#endif
