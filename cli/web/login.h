/* cli/web/login.h: the server's part in logging in to the page. The browser keeps the token, and talks to an OpenID
 * Connect provider itself, so the server has no session and no client secret. */
#ifndef CLI_WEB_LOGIN_H
#define CLI_WEB_LOGIN_H

#include "cli/web/core/request.h"

/* The values of the --oidc- options; NULL where one is absent. */
struct web_provider {
	const char *issuer, *client_id, *scope;
	const char *origin; /* of its endpoints, if that is not the issuer's */
};

/* Checks and keeps PROVIDER, whose texts are borrowed. Call it before any thread starts. 0 or MU_EINVAL. */
int web_login_set_provider(const struct web_provider *provider, struct mu_err *err);

/* The provider's origins, each after a blank, for the content security policy. Empty without a provider. */
const char *web_login_origins(void);

/* Handlers. */
int web_login_describe_provider(struct web_request *r);
int web_login_with_link(struct web_request *r);
int web_login_end(struct web_request *r);

#endif
