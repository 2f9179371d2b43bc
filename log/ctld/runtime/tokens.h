/* log/ctld/runtime/tokens.h: the keys for users' tokens, as AuthAltTypes and AuthAltParameters name them. */
#ifndef LOG_CTLD_RUNTIME_TOKENS_H
#define LOG_CTLD_RUNTIME_TOKENS_H

#include "log/auth/auth_jwt.h"
#include "log/ctld/runtime/ctld.h"
#include "proto/config/conf.h"

/* Enables tokens if the configuration asks for them. Call it once, before privileges are dropped. A key file
 * that cannot be used is logged and left out: the controller must start, and MUNGE still works. */
void ctl_tokens_load(struct ctl *c);

/* Starts a thread that reads the key files again whenever they change. While one is unusable, its previous keys stay
 * in use and a health condition is raised. Call it after privileges are dropped. */
void ctl_tokens_watch(const struct ctl *c);

/* The keys, for issuing. */
const struct auth_jwt *ctl_tokens_keys(void);

/* Whether an identity provider may vouch for the user NAME with UID. Its users may be able to choose their names, and a job
 * of a system account such as munge can act as root. 0 or MU_EAUTH. Any thread. */
int ctl_tokens_check_provider_user(const struct ctl *c, const char *name, uint32_t uid, struct mu_err *err);

/* MU_EINVAL if CONF has an identity provider without an audience or an issuer. No cluster is bootstrapped or reconfigured
 * with such a file. A controller that has a cluster starts with it, and refuses that provider's tokens. */
int ctl_tokens_check_config(const Mu__Config *conf, struct mu_err *err);

#endif
