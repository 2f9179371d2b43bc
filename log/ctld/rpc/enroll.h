/* log/ctld/rpc/enroll.h: agents that enroll themselves, and telling the administrator why one is refused.
 *
 * A refusal reaches the replicated log, and so sinfo -R, from an authenticated request: root's, or one signed with
 * the node's enrolled key. The exception is a wrong MUNGE key, with which a node can prove nothing. That report is
 * taken only for a node that has no refusal yet and is down or not enrolled. No refusal marks a working node. */
#ifndef LOG_CTLD_RPC_ENROLL_H
#define LOG_CTLD_RPC_ENROLL_H

#include "log/ctld/runtime/req.h"

/* Handles REQ, an EnrollAsk, on the leader's core thread. Fills in the event to propose, from REQ's arena, or
 * returns false after answering and freeing REQ. */
bool ctl_enroll_lead(struct ctl *c, struct ctl_req *req, Mu__Event *ret_event);

/* Answers and frees REQ, which failed authentication with ERR. The reply carries the cluster's time, so that an
 * agent can recognize a clock error. Equal failures are logged once a minute. Any thread. */
void ctl_enroll_reject(struct ctl *c, struct ctl_req *req, const struct mu_err *err);

/* Reports that the agent of NODE, authenticated as SENDER, is refused for its version. REFUSED is its request, or NULL
 * if that cannot be read. Any thread. Returns a request to dispatch, or NULL if that was reported within the last seconds. */
struct ctl_req *ctl_enroll_version_report(struct ctl *c, const char *node, const Mu__Request *refused,
					  const struct auth_who *sender);

/* Reports that a sender at ADDRESS claims to be NODE, which MUNGE rejects for CAUSE. Any thread. Returns a request to
 * dispatch, or NULL if that was reported within the last seconds. */
struct ctl_req *ctl_enroll_munge_report(struct ctl *c, const char *node, enum mu_cause cause,
					const char *address);

/* Whether the report REQ of ctl_enroll_munge_report may still be recorded. Core thread. */
bool ctl_enroll_munge_report_applies(const struct ctl *c, const struct ctl_req *req);

#endif
