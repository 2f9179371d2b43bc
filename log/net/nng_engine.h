/* log/net/nng_engine.h: log/net/tls.h as the TLS engine of nng, whose own engine has neither TLS 1.3 on Debian 12 nor raw
 * public keys.
 *
 * The engine is for dialers, and checks no key: that is the caller's task. nng dials again by itself and then repeats a
 * request, perhaps to a server that nobody has checked. Each configuration therefore allows a single connection. */
#ifndef LOG_NET_NNG_ENGINE_H
#define LOG_NET_NNG_ENGINE_H

#include <nng/nng.h>
#include <nng/supplemental/tls/tls.h>

#include "log/net/tls.h"

struct nng_engine_config;

/* Replaces nng's engine. Call it after the first socket is open, and before any dialer is created. 0 or nng's error. */
int nng_engine_register(void);

/* A configuration for one connection. SECRET and the errors are those of tls_client_new. */
int nng_engine_config_new(const uint8_t *secret, struct nng_engine_config **ret, struct mu_err *err);
/* The value for a dialer's NNG_OPT_TLS_CONFIG. */
nng_tls_config *nng_engine_config_option(const struct nng_engine_config *config);
/* NULL until the handshake has finished. */
const struct tls_channel *nng_engine_config_channel(const struct nng_engine_config *config);
/* Why TLS has failed, or NULL. nng does not report that of a dial. */
const char *nng_engine_config_failure(const struct nng_engine_config *config);
/* Tells the engine the descriptor of the connection. nng 1.5.2 forgets an error that comes between two receives, and the
 * second then waits for ever. But it shuts the socket down, and the engine looks for that. Any thread. */
void nng_engine_config_watch(struct nng_engine_config *config, int fd);
/* Tells the engine which MESSAGE the socket is about to send, so that it takes all of it at once. nng 1.5.2 offers the
 * length, the header and the body one by one. If the connection ends between two of them, that blocks its cleanup thread
 * for ever. */
void nng_engine_config_announce(struct nng_engine_config *config, nng_msg *message);
/* The connection may outlive it. Accepts and returns NULL. */
struct nng_engine_config *nng_engine_config_free(struct nng_engine_config *config);

#endif
