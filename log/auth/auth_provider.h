/* log/auth/auth_provider.h: fetches the keys of identity providers with curl. It blocks; no daemon calls it. */
#ifndef LOG_AUTH_AUTH_PROVIDER_H
#define LOG_AUTH_AUTH_PROVIDER_H

#include "log/auth/auth_jwt.h"

/* Appends to OUT one JWKS document with the keys at URIS, or if that is NULL with those of ISSUERS (OpenID Connect
 * Discovery 1.0). Both are lists of addresses, separated by '|'. Fails unless each of them gives a usable key. */
int auth_provider_fetch_keys(const char *issuers, const char *uris, struct mu_buf *out, struct mu_err *err);

#endif
