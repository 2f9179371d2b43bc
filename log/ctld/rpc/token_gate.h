/* log/ctld/rpc/token_gate.h: checks a request's token against every revocation that was answered before the request came.
 *
 * The request waits until this controller has applied what the leader has committed. A controller that reaches no leader
 * may have missed a revocation. For a token it then only shows its own state, which is older than any such revocation. */
#ifndef LOG_CTLD_RPC_TOKEN_GATE_H
#define LOG_CTLD_RPC_TOKEN_GATE_H

#include "log/ctld/runtime/req.h"

/* Whether REQ has a token, or asks for one: a new token must know the latest revocation. */
bool ctl_token_gate_applies(const struct ctl_req *req);

/* Refuses REQ, or calls NEXT on the core thread. Any thread. */
void ctl_token_gate(struct ctl *c, struct ctl_req *req, void (*next)(struct ctl *c, struct ctl_req *req));

/* Goes on with the requests that have waited for entries. Core thread. */
void ctl_token_gate_wake(struct ctl *c);

#endif
