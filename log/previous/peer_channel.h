/* log/previous/peer_channel.h: the protocol between controllers of 0.7.0, for a rolling upgrade. No I/O.
 *
 * It is the handshake of log/net/secure.h under a key that is derived from the cluster's secret. HELLO and REPLY carry the
 * identities. The client's first frame is empty, and proves that it is no replay. Functions append the bytes for the
 * peer to OUT. */
#ifndef LOG_PREVIOUS_PEER_CHANNEL_H
#define LOG_PREVIOUS_PEER_CHANNEL_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/base/buf.h"
#include "proto/base/err.h"

enum { PREVIOUS_PEER_FIRST_BYTE = 'M', PREVIOUS_PEER_IDENTITY_BYTES = 168 };

struct previous_peer;

/* IDENTITY is borrowed for the connection's life. A client begins with a previous_peer_receive of no bytes. */
struct previous_peer *previous_peer_new(const uint8_t secret[64],
					const uint8_t identity[PREVIOUS_PEER_IDENTITY_BYTES], bool is_client);
/* Accepts NULL. */
void previous_peer_free(struct previous_peer *p);

/* Takes all of RECEIVED. Once the peer has proven the key, TEXT gets its identity and then what it sends. 0, MU_EPROTO, or
 * MU_EAUTH (another key), which leaves ERR alone. */
int previous_peer_receive(struct previous_peer *p, struct mu_view received, struct mu_buf *text,
			  struct mu_buf *out, struct mu_err *err);
/* The client accepts the server's identity, and ends the handshake. */
void previous_peer_admit(struct previous_peer *p, struct mu_buf *out);
void previous_peer_send(struct previous_peer *p, struct mu_view text, struct mu_buf *out);

#endif
