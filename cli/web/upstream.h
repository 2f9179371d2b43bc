/* cli/web/upstream.h: the way from muster-web to the controllers: a pool of nng REQ sockets.
 *
 * muster-web holds no secret. Every request to a controller carries the HTTP client's token, and the controller
 * decides who that is and what they may do. */
#ifndef CLI_WEB_UPSTREAM_H
#define CLI_WEB_UPSTREAM_H

#include "cli/web/core/request.h"

/* Reads the configuration and the cluster's public key, which are kept until web_upstream_close. It is no error if no
 * controller answers: the call then waits for the configuration, and leaves the key to web_upstream_start. */
int web_upstream_open(struct mu_err *err);
/* If the key is still missing, a thread fetches it, and requests fail with MU_ECONNECT meanwhile. The thread inherits the
 * caller's signal mask. Stopping waits for it, for a few seconds. */
int web_upstream_start(struct mu_err *err);
void web_upstream_stop(void);
void web_upstream_close(void);
const struct cli_conf *web_upstream_conf(void);

/* Has a controller check TOKEN, and sets the request's user. AS_USER may be NULL. R must be attached to the
 * thread. Blocks. 0, or a code in r->err. */
int web_upstream_authenticate(struct web_request *r, const char *token, const char *as_user);

/* Returns the request's socket to the pool. */
void web_upstream_release(struct web_request *r);

/* Returns HANDLE(R), whose requests all go to the first controller. */
int web_upstream_with_first(struct web_request *r, int (*handle)(struct web_request *r));

#endif
