/* log/net/tls.h: one TLS 1.3 connection (RFC 8446) with raw Ed25519 public keys (RFC 7250), on GnuTLS.
 *
 * There is no I/O here: the caller passes the bytes that it has received, and sends those that it gets. The handshake
 * proves that the peer has the secret of the key that it shows. Whether that key is trusted is for the caller to decide,
 * before it sends or believes anything. There is no resumption and no early data.
 *
 * The end of a connection is not authenticated, so messages on it must carry their length.
 *
 * GnuTLS is loaded by the first tls_server_new or tls_client_new. One thread at a time may use a connection; a server may
 * be used by several. */
#ifndef LOG_NET_TLS_H
#define LOG_NET_TLS_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/base/buf.h"
#include "proto/base/err.h"

enum {
	TLS_FIRST_BYTE = 0x16, /* of a handshake, from either side */
	TLS_ALERT_BYTE = 0x15,
	TLS_RECORD_BYTES = 16384, /* the most text in one record */
	TLS_KEY_BYTES = 32,
	TLS_BINDING_BYTES = 32
};

/* What a finished handshake has established. */
struct tls_channel {
	bool has_peer_key; /* always true for a client */
	uint8_t peer_key[TLS_KEY_BYTES];
	uint8_t binding
	    [TLS_BINDING_BYTES]; /* tls-exporter of RFC 9266: only this connection's two ends know it */
};

struct tls;
struct tls_server;

/* SECRET is an Ed25519 key as libsodium stores it, and is copied. With NEEDS_CLIENT_KEY, a handshake fails unless the
 * client shows a key. 0, or MU_EDISABLED if GnuTLS is missing or forbids the algorithms. */
int tls_server_new(const uint8_t secret[64], bool needs_client_key, struct tls_server **ret,
		   struct mu_err *err);
/* After its connections. Accepts and returns NULL. */
struct tls_server *tls_server_free(struct tls_server *server);
/* The server's side of a new connection. */
struct tls *tls_accept(const struct tls_server *server);

/* The client's side of a new connection. SECRET is NULL for a client without a key. The first tls_receive, with no bytes,
 * begins the handshake. Errors as for tls_server_new. */
int tls_client_new(const uint8_t *secret, struct tls **ret, struct mu_err *err);

/* Accepts and returns NULL. */
struct tls *tls_free(struct tls *t);

/* Takes all of RECEIVED, which may be cut anywhere. Appends what the peer has said to TEXT, and bytes for the peer to OUT.
 * 0; MU_EPROTO if the handshake fails, a record was altered, or the peer has sent 24 KiB that hold no text; MU_EIO if the peer has closed the connection. After an
 * error OUT may hold an alert, and nothing more is received. */
int tls_receive(struct tls *t, struct mu_view received, struct mu_buf *text, struct mu_buf *out,
		struct mu_err *err);

/* NULL until the handshake has finished. */
const struct tls_channel *tls_channel(const struct tls *t);

/* Appends the records of TEXT to OUT. The handshake must have finished. 0 or MU_EPROTO. */
int tls_send(struct tls *t, struct mu_view text, struct mu_buf *out, struct mu_err *err);

#endif
