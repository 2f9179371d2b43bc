/* log/previous/key_request.h: how release 0.7.0 learns the cluster's public key through MUNGE, in place of an Envelope:
 *
 *   request  "MUSTKEY1", nonce 32, the client's MUNGE credential over BLAKE2b("muster-key-request-1" || nonce)
 *   reply    "MUSTKEY1", 0, crypto_box_seal(to the nonce: cluster key 32, the server's MUNGE credential over
 *                                           BLAKE2b("muster-key-reply-1" || nonce || cluster key))
 *   refusal  "MUSTKEY1", 1 plus an enum mu_cause, text
 *
 * The nonce is an X25519 public key drawn for the exchange. The functions block, and may be called from any thread. */
#ifndef LOG_PREVIOUS_KEY_REQUEST_H
#define LOG_PREVIOUS_KEY_REQUEST_H

#include "log/auth/auth.h"

bool previous_is_key_request(struct mu_view request);
/* Appends the reply to such a request to OUT. If REFUSAL is not NULL, the reply is that text. */
void previous_answer_key_request(const struct auth_keys *keys, const char *refusal, struct mu_view request,
				 struct mu_buf *out);

/* As auth_discover_server, for a LINK without TLS. */
int previous_discover_server(struct dialog_link *link, uint8_t ret_public[32], uint32_t *ret_uid,
			     struct mu_err *err);

#endif
