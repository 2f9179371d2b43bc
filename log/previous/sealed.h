/* log/previous/sealed.h: requests as release 0.7.0 sends them, without TLS. All of log/previous/ exists only for a rolling
 * upgrade from that release, and goes with the next one.
 *
 * Each Envelope is encrypted and authenticated by itself. Numbers are little-endian:
 *
 *   mark   = BLAKE2b("muster-request-1" | is sealed u8 | u32 len(node) | node | i64 node_time | reply_key or zeros |
 *            BLAKE2b(sealed or body)). A request's credential proves it: munge, a token in its place, or node_sig.
 *   answer = BLAKE2b("muster-answer-1" | BLAKE2b(the request's envelope) | is sealed u8 | BLAKE2b(sealed or body)).
 *            cluster_sig signs it.
 *   sealed = crypto_box_seal(prefix | body). A request is sealed to the cluster's key, with the prefix
 *            BLAKE2b("muster-seal-1" | u32 len(node) | node | i64 node_time | reply_key). A reply is sealed to reply_key,
 *            with a prefix of zeros.
 *
 * A user's sealed body begins with 32 random bytes, encoded as field 1040 of the Request. With them as the key,
 * binding = HMAC-SHA-512-256(munge).
 *
 * Controllers grant no sessions, so an agent of 0.7.0 signs each request. A request with a token or of a node can be
 * replayed for AUTH_WINDOW_SEC; a repeated write gets its first result, which only its author can read. Any thread. */
#ifndef LOG_PREVIOUS_SEALED_H
#define LOG_PREVIOUS_SEALED_H

#include "log/auth/auth.h"

/* ---- servers ---- */

/* Whether the request BYTES of PEER belongs here, rather than to auth_verify. */
bool previous_is_request(struct mu_view bytes, const struct wire_peer *peer);

/* An unknown sender, to whom previous_seal_reply can send a refusal of BYTES. */
struct auth_who previous_who_unknown(struct mu_view bytes, const struct wire_peer *peer);

/* As auth_verify, but RET_BODY may lie in the verifier's arena, and MU_ENOTREADY asks for a new credential. A request
 * passes even if it is not previous.is_protected, so that the caller can first read its sender's release. */
int previous_verify(const struct auth_verifier *verifier, struct mu_view bytes, const struct wire_peer *peer,
		    struct auth_who *ret_who, struct mu_view *ret_body, struct mu_err *err);

/* Appends the reply to SENDER, which has sign_reply, to OUT. */
void previous_seal_reply(const struct auth_keys *keys, const struct previous_sender *sender,
			 struct mu_view body, struct mu_buf *out);

/* ---- clients ---- */

/* Sends the request BODY to the server of LINK, which has no TLS. Whoever controls the network could make any server look
 * so. The server must therefore first sign its answer to a probe, which only release 0.7.0 does. RET_BODY lies in RECEIVED
 * or ARENA. 0; MU_EAUTH; MU_EBUSY if a reply is not signed; MU_EPROTO; MU_EVERSION; or an error of the exchange. */
int previous_exchange(struct dialog_link *link, const struct auth_keys *keys,
		      const struct auth_sender *sender, struct mu_view body, struct mu_buf *received,
		      struct mu_arena *arena, struct mu_view *ret_body, struct mu_err *err);

#endif
