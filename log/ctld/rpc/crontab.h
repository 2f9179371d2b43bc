/* log/ctld/rpc/crontab.h: turns a request of scrontab into its event. On the leader's core thread. */
#ifndef LOG_CTLD_RPC_CRONTAB_H
#define LOG_CTLD_RPC_CRONTAB_H

#include "log/ctld/runtime/req.h"

/* Completes and admits EVENT, and proposes what must precede it in the log: the time zone and the scripts.
 * Returns 0, and the caller proposes EVENT; an error; or CTL_LATER, and AGAIN is called with REQ to start over. */
int ctl_crontab_prepare(struct ctl *c, struct ctl_req *req, Mu__Event *event, ctl_fn again,
			struct mu_err *err);

#endif
