/* log/auth/auth_join.h: join tokens, and the requests that a new controller makes with one.
 *
 * A token lets its holder fetch the cluster's secret key until it expires, if its issuer still lists it. Its key is
 * derived from the secret. The key itself never crosses the network, and the request needs no MUNGE.
 *
 *   claims  = cluster public key 32 | expiry in seconds, u64 big-endian | nonce 8 | "host:port" of the issuer
 *   key     = BLAKE2b-256 of "muster-join-1" and the claims, keyed by the secret
 *   token   = "MJ1" | base64url(claims | key | first 4 bytes of BLAKE2b-256(claims | key))
 *   request = "\0MUJOIN1" | crypto_box_seal to the cluster of
 *             (BLAKE2b-256 of the rest, keyed by key | reply key 32 | length of claims, u32 | claims | body)
 *
 * The reply is an ordinary envelope, sealed to the reply key and signed by the cluster. So a replayed request
 * reveals nothing, and neither does a recording once the token leaks. Any thread; nothing blocks. */
#ifndef LOG_AUTH_JOIN_H
#define LOG_AUTH_JOIN_H

#include "log/auth/auth.h"

enum {
	AUTH_JOIN_SECRET_TEXT_BYTES = 130,
	AUTH_JOIN_ADDRESS_BYTES = 272,
	AUTH_JOIN_CLAIMS_BYTES = 48 + AUTH_JOIN_ADDRESS_BYTES
};

struct auth_join_token {
	uint8_t cluster_public[32];
	int64_t expiry_usec;
	char address[AUTH_JOIN_ADDRESS_BYTES];
	uint8_t claims[AUTH_JOIN_CLAIMS_BYTES], key[32];
	size_t claims_len;
};

/* Appends a token for the controller at ADDRESS to OUT. KEYS must have the secret. RET_ID is the
 * auth_who.join_token of its requests. */
void auth_join_token_make(const struct auth_keys *keys, const char *address, int64_t expiry_usec,
			  struct mu_buf *out, struct mu_hash *ret_id);

/* Reads TEXT, ignoring white space. 0, or MU_EAUTH if it is no token or was changed. */
int auth_join_token_parse(const char *text, struct auth_join_token *ret, struct mu_err *err);

/* Appends a request with BODY to OUT. RET_SENT opens the reply with auth_open_reply. 0 or MU_EAUTH. */
int auth_join_seal(const struct auth_join_token *token, struct mu_view body, struct mu_buf *out,
		   struct auth_sent *ret_sent, struct mu_err *err);

/* Whether BYTES are such a request rather than an envelope. */
bool auth_join_is_request(struct mu_view bytes);

/* As auth_verify, for such a request. The sender gets MU_CREDENTIAL_JOIN_TOKEN and no valid uid.
 * 0 or MU_EAUTH. */
int auth_join_verify(const struct auth_keys *keys, struct mu_view bytes, const struct wire_peer *peer,
		     int64_t now_usec, struct mu_arena *arena, struct auth_who *ret_who,
		     struct mu_view *ret_body, struct mu_err *err);

/* Whether SECRET is the secret key that belongs to TOKEN's cluster; then RET_TEXT is the content of its key file. */
bool auth_join_secret_text(const struct auth_join_token *token, struct mu_view secret,
			   char ret_text[AUTH_JOIN_SECRET_TEXT_BYTES]);

#endif
