/* log/auth/auth_join.h: the tokens with which a new controller joins.
 *
 * A token lets its holder fetch the cluster's secret key until it expires, if its issuer still lists it. Its key is
 * derived from the secret. The request needs no MUNGE: it has the claims and the key, and goes only to a server that
 * has proven the public key in the claims.
 *
 *   claims  = cluster public key 32 | expiry in seconds, u64 big-endian | nonce 8 | "host:port" of the issuer
 *   key     = BLAKE2b-256 of "muster-join-1" and the claims, keyed by the secret
 *   token   = "MJ1" | base64url(claims | key | first 4 bytes of BLAKE2b-256(claims | key))
 *
 * Any thread; nothing blocks. */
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
	uint8_t bytes[AUTH_JOIN_CLAIMS_BYTES + 32]; /* the claims and the key */
	size_t len;
};

/* Appends a token for the controller at ADDRESS to OUT. KEYS must have the secret. RET_ID is the
 * auth_who.join_token of its requests. */
void auth_join_token_make(const struct auth_keys *keys, const char *address, int64_t expiry_usec,
			  struct mu_buf *out, struct mu_hash *ret_id);

/* Reads TEXT, ignoring white space. 0, or MU_EAUTH if it is no token or was changed. */
int auth_join_token_parse(const char *text, struct auth_join_token *ret, struct mu_err *err);

/* Checks the claims and key in BYTES, and gives WHO MU_CREDENTIAL_JOIN_TOKEN and no valid uid. 0 or MU_EAUTH. */
int auth_join_identify(const struct auth_verifier *verifier, struct mu_view bytes, struct auth_who *who,
		       struct mu_err *err);

/* Whether SECRET is the secret key that belongs to TOKEN's cluster; then RET_TEXT is the content of its key file. */
bool auth_join_secret_text(const struct auth_join_token *token, struct mu_view secret,
			   char ret_text[AUTH_JOIN_SECRET_TEXT_BYTES]);

#endif
