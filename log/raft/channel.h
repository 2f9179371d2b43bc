/* log/raft/channel.h: the bytes of one connection between controllers. No I/O.
 *
 * It is TLS 1.3 (log/net/tls.h), and both sides must show the cluster's key. The server then sends its identity
 * (peer_identity.h). The client sends its own only once it has admitted the server, so a server never acts on a connection
 * that its client refuses. Any bytes may follow.
 *
 * Functions append the bytes for the peer to OUT. After an error OUT may hold an alert, and only channel_free may be called. */
#ifndef LOG_RAFT_CHANNEL_H
#define LOG_RAFT_CHANNEL_H

#include <stdbool.h>

#include "log/raft/peer_identity.h"
#include "proto/base/buf.h"
#include "proto/base/err.h"

struct channel;
struct channel_key;

/* SECRET is the cluster's, and is copied. Errors as for tls_server_new. */
int channel_key_new(const uint8_t secret[64], struct channel_key **ret, struct mu_err *err);
/* After its channels. Accepts NULL. */
void channel_key_free(struct channel_key *key);

/* The client's side, which begins with a channel_receive of no bytes. PREVIOUS: in the protocol of 0.7.0. */
int channel_connect(const struct channel_key *key, const struct peer_identity *self, bool previous,
		    struct channel **ret, struct mu_err *err);
/* The server's side. FIRST_BYTE selects the protocol, and is not consumed. 0 or MU_EPROTO. */
int channel_accept(const struct channel_key *key, const struct peer_identity *self, uint8_t first_byte,
		   bool allows_previous, struct channel **ret, struct mu_err *err);
/* Accepts NULL. */
void channel_free(struct channel *channel);

/* Takes all of RECEIVED, and appends what follows the peer's identity to TEXT. 0, MU_EAUTH (another key), MU_EPROTO, or
 * MU_EIO (the peer has closed it). */
int channel_receive(struct channel *channel, struct mu_view received, struct mu_buf *text, struct mu_buf *out,
		    struct mu_err *err);
/* NULL until the peer has proven the key and named itself. */
const struct peer_identity *channel_peer(const struct channel *channel);
/* Accepts that peer. It precedes channel_encrypt. */
int channel_admit(struct channel *channel, struct mu_buf *out, struct mu_err *err);
int channel_encrypt(struct channel *channel, struct mu_view text, struct mu_buf *out, struct mu_err *err);

bool channel_is_previous(const struct channel *channel);

#endif
