/* log/net/req_client.h: a daemon's connection to the controllers, on an nng REQ socket.
 *
 * The first request starts nng's threads, with all signals blocked. nng does not survive fork, so make no
 * request before daemonizing or in a forked child. Short-lived programs use the client of wire.h instead.
 * One thread at a time may use a client. */
#ifndef LOG_NET_REQ_CLIENT_H
#define LOG_NET_REQ_CLIENT_H

#include <stddef.h>

#include "log/net/dialog.h"
#include "proto/base/err.h"

struct req_client;

/* ADDRESSES have the forms that stream_connect takes, and are copied. Does not connect. */
struct req_client *req_client_new(const char *const *addresses, size_t count);
/* Accepts NULL and returns NULL. */
struct req_client *req_client_free(struct req_client *c);

/* Runs DIALOG, whose secret must be the same in every call. Blocks for TIMEOUT_MSEC at most,
 * apart from name look-ups, up to 3 s for a server that fails while it is dialed, and up to 1 s for nng to
 * close a TCP connection. Starts at the address that answered last. The dialog runs on the next address at
 * once if the connection fails, after at most 6 s if the host has vanished, and after half of the remaining time
 * if the server hangs. A reply above WIRE_MAX_REPLY counts as a failed connection.
 * Returns 0, MU_ECONNECT (no server was reached), MU_ETIMEOUT, MU_ELIMIT (the request is too large) or
 * MU_EINVAL (a malformed address, or none), MU_EDISABLED (no TLS library), or the dialog's error. */
int req_client_request(struct req_client *c, const struct dialog *dialog, unsigned timeout_msec,
		       struct mu_err *err);

/* How often C has sent a request and got no reply, so that it may have been executed. */
unsigned req_client_unanswered(const struct req_client *c);

/* Makes the next request start at the next address. Does not block. */
void req_client_rotate(struct req_client *c);
/* The index of the address at which the next request starts. */
size_t req_client_current(const struct req_client *c);
void req_client_select(struct req_client *c, size_t index);

/* A server that hangs is left after MSEC instead, the second one of a request after twice that, and so on. With less than
 * 7 s, a new connection gives up a vanished host after 2 s instead of 6, at the cost of a probe every second. */
void req_client_set_patience(struct req_client *c, unsigned msec);

#endif
