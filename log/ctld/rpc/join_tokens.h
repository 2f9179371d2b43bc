/* log/ctld/rpc/join_tokens.h: the join tokens that this controller has issued and not revoked.
 *
 * A token is good only at its issuer, and only while it is in this list. So the other controllers need not agree on who
 * has used it, and a restart voids it. Core thread. */
#ifndef LOG_CTLD_RPC_JOIN_TOKENS_H
#define LOG_CTLD_RPC_JOIN_TOKENS_H

#include "log/auth/auth.h"

/* 0, or MU_ELIMIT if too many are open. */
int ctl_join_tokens_add(const struct mu_hash *token, int64_t lifetime_sec, struct mu_err *err);

/* Gives the token of WHO to that host, unless another has used it. 0 or MU_EAUTH. */
int ctl_join_tokens_use(const struct auth_who *who, struct mu_err *err);

/* Returns how many were still good. */
unsigned ctl_join_tokens_revoke(void);

#endif
