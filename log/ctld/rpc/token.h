/* log/ctld/rpc/token.h: requests about tokens, and the users that tokens name. */
#ifndef LOG_CTLD_RPC_TOKEN_H
#define LOG_CTLD_RPC_TOKEN_H

#include "log/ctld/runtime/ctld.h"

/* Whether REQ is for ctl_token_answer. */
bool ctl_token_is_request(const struct ctl_req *req);

/* Writes an audit record of REQ. */
typedef void ctl_audit_fn(struct ctl *c, struct ctl_req *req, bool denied);

/* Answers, on the core thread, the control verbs
 *   token [SECONDS [UID]]   with a new token
 *   whoami                  with "UID GID SUPERUSER NAME", SUPERUSER being 1 for root and SlurmUser
 * AUDIT is called for a token for another user. */
void ctl_token_answer(struct ctl *c, struct ctl_req *req, ctl_audit_fn *audit);

/* Answers a LoginAsk, on the leader's core thread. A link works once and only briefly. Only this controller
 * knows it, so it also stops working when another one takes the lead. */
void ctl_token_login(struct ctl *c, struct ctl_req *req);

/* Whether the token of a login link is good for REQUEST. Any thread. */
bool ctl_token_link_allows(const Mu__Request *request);

/* Turns the user names of a request with a token into req->who.uid, and calls NEXT with ARG, perhaps on the user
 * cache's thread. Otherwise it refuses the request. Does not block. */
void ctl_token_identify(struct ctl *c, struct ctl_req *req, void (*next)(void *arg), void *arg);

/* Whether REQUEST is the control request VERB. Any thread. */
bool ctl_token_is_verb(const Mu__Request *request, const char *verb);

/* The user who gets a token if REQ, with the verb "token", is granted. */
uint32_t ctl_token_recipient(const struct ctl_req *req);

#endif
