/* log/ctld/rpc/enroll.h: agents that enroll themselves, and telling the administrator why one is refused.
 *
 * A refusal reaches the replicated log, and so sinfo -R, only from an authenticated request: root's, or one
 * signed with the node's enrolled key. It never marks a node whose agent is working. */
#ifndef LOG_CTLD_RPC_ENROLL_H
#define LOG_CTLD_RPC_ENROLL_H

#include "log/ctld/runtime/req.h"

/* Handles REQ, an EnrollAsk, on the leader's core thread. Fills in the event to propose, from REQ's arena, or
 * returns false after answering and freeing REQ. */
bool ctl_enroll_lead(struct ctl *c, struct ctl_req *req, Mu__Event *ret_event);

/* Answers and frees REQ, which failed authentication with ERR. The reply carries the cluster's time, so that an
 * agent can recognize a clock error. Equal failures are logged once a minute. Any thread. */
void ctl_enroll_reject(struct ctl *c, struct ctl_req *req, const struct mu_err *err);

/* Reports that NODE, which has proven its key, is refused for its version. Any thread.
 * Returns a request to dispatch, or NULL if that was reported within the last seconds. */
struct ctl_req *ctl_enroll_version_report(struct ctl *c, const char *node);

#endif
