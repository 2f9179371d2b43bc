/* log/auth/auth_join.c: see auth_join.h. */
#include "log/auth/auth_join.h"

#include <sodium.h>
#include <string.h>

#include "log/auth/auth_parts.h"
#include "proto/base/map.h"

enum {
	BASE64 = sodium_base64_VARIANT_URLSAFE_NO_PADDING,
	KEY_BYTES = 32,
	SECRET_BYTES = 64,
	CHECK_BYTES = 4,
	NONCE_BYTES = 8,
	CLAIM_EXPIRY = KEY_BYTES,
	CLAIM_NONCE = CLAIM_EXPIRY + 8,
	CLAIM_ADDRESS = CLAIM_NONCE + NONCE_BYTES,
	TOKEN_BYTES = AUTH_JOIN_CLAIMS_BYTES + KEY_BYTES + CHECK_BYTES,
	USEC_PER_SEC = 1000000
};
static const char token_prefix[] = "MJ1";

static void derive_key(const uint8_t secret[64], const uint8_t *claims, size_t len, uint8_t ret[KEY_BYTES])
{
	static const uint8_t context[] = "muster-join-1";
	crypto_generichash_state state;

	crypto_generichash_init(&state, secret, crypto_sign_SEEDBYTES, KEY_BYTES);
	crypto_generichash_update(&state, context, sizeof context);
	crypto_generichash_update(&state, claims, len);
	crypto_generichash_final(&state, ret, KEY_BYTES);
	sodium_memzero(&state, sizeof state);
}

void auth_join_token_make(const struct auth_keys *keys, const char *address, int64_t expiry_usec,
			  struct mu_buf *out, struct mu_hash *ret_id)
{
	uint8_t bytes[TOKEN_BYTES];
	char text[sodium_base64_ENCODED_LEN(TOKEN_BYTES, BASE64)];
	size_t len = CLAIM_ADDRESS + strnlen(address, AUTH_JOIN_ADDRESS_BYTES - 1);
	struct mu_hash check;

	auth__sodium();
	memcpy(bytes, keys->cluster_public, KEY_BYTES);
	mu_put_be64(bytes + CLAIM_EXPIRY, (uint64_t)((expiry_usec + USEC_PER_SEC - 1) / USEC_PER_SEC));
	randombytes_buf(bytes + CLAIM_NONCE, NONCE_BYTES);
	memcpy(bytes + CLAIM_ADDRESS, address, len - CLAIM_ADDRESS);
	mu_hash_bytes(bytes, len, ret_id);
	derive_key(keys->cluster_secret, bytes, len, bytes + len);
	mu_hash_bytes(bytes, len + KEY_BYTES, &check);
	memcpy(bytes + len + KEY_BYTES, check.b, CHECK_BYTES);
	sodium_bin2base64(text, sizeof text, bytes, len + KEY_BYTES + CHECK_BYTES, BASE64);
	mu_buf_printf(out, "%s%s", token_prefix, text);
	sodium_memzero(bytes, sizeof bytes);
	sodium_memzero(text, sizeof text);
}

static int64_t expiry_usec_of(const uint8_t *claims)
{
	uint64_t sec = mu_get_be64(claims + CLAIM_EXPIRY);

	return sec > INT64_MAX / USEC_PER_SEC ? INT64_MAX : (int64_t)sec * USEC_PER_SEC;
}

int auth_join_token_parse(const char *text, struct auth_join_token *ret, struct mu_err *err)
{
	static const char space[] = " \t\r\n";
	uint8_t bytes[TOKEN_BYTES - 1]; /* leaves room for the NUL behind the address */
	struct mu_hash check;
	size_t len = 0;

	auth__sodium();
	text += strspn(text, space);
	if (strncmp(text, token_prefix, strlen(token_prefix)) != 0)
		return mu_fail(
		    err, MU_EAUTH,
		    "this is not a join token, which begins with %s; create one with `muster controller "
		    "token` on a controller",
		    token_prefix);
	text += strlen(token_prefix);
	bool intact =
	    sodium_base642bin(bytes, sizeof bytes, text, strlen(text), space, &len, NULL, BASE64) == 0 &&
	    len > CLAIM_ADDRESS + KEY_BYTES + CHECK_BYTES;
	if (intact) {
		mu_hash_bytes(bytes, len - CHECK_BYTES, &check);
		intact = memcmp(check.b, bytes + len - CHECK_BYTES, CHECK_BYTES) == 0;
	}
	if (!intact)
		return mu_fail(err, MU_EAUTH, "the join token is incomplete or was altered; copy it again");
	*ret = (struct auth_join_token){.len = len - CHECK_BYTES, .expiry_usec = expiry_usec_of(bytes)};
	memcpy(ret->cluster_public, bytes, KEY_BYTES);
	memcpy(ret->bytes, bytes, ret->len);
	memcpy(ret->address, bytes + CLAIM_ADDRESS, ret->len - KEY_BYTES - CLAIM_ADDRESS);
	sodium_memzero(bytes, sizeof bytes);
	return 0;
}

static bool is_authentic(const struct auth_keys *keys, struct mu_view bytes)
{
	uint8_t key[KEY_BYTES];

	if (!keys || !keys->has_secret || bytes.len < CLAIM_ADDRESS + KEY_BYTES)
		return false;
	auth__sodium();
	derive_key(keys->cluster_secret, bytes.data, bytes.len - KEY_BYTES, key);
	bool is_equal = sodium_memcmp(key, bytes.data + bytes.len - KEY_BYTES, sizeof key) == 0;

	sodium_memzero(key, sizeof key);
	return is_equal;
}

int auth_join_identify(const struct auth_verifier *verifier, struct mu_view bytes, struct auth_who *who,
		       struct mu_err *err)
{
	if (!is_authentic(verifier->keys, bytes))
		return mu_fail(
		    err, MU_EAUTH,
		    "the join token was altered or not issued by this cluster, or the cluster's key has "
		    "been rotated");
	int64_t expiry_usec = expiry_usec_of(bytes.data);

	if (verifier->now_usec >= expiry_usec)
		return mu_fail(
		    err, MU_EAUTH,
		    "the join token expired %lld s ago; create a new one with `muster controller token`",
		    (long long)((verifier->now_usec - expiry_usec) / USEC_PER_SEC));
	who->credential = MU_CREDENTIAL_JOIN_TOKEN;
	mu_hash_bytes(bytes.data, bytes.len - KEY_BYTES, &who->join_token);
	return 0;
}

bool auth_join_secret_text(const struct auth_join_token *token, struct mu_view secret,
			   char ret_text[AUTH_JOIN_SECRET_TEXT_BYTES])
{
	const size_t digits = 2 * (size_t)SECRET_BYTES;

	if (secret.len != SECRET_BYTES ||
	    memcmp(secret.data + crypto_sign_SEEDBYTES, token->cluster_public, KEY_BYTES) != 0)
		return false;
	sodium_bin2hex(ret_text, digits + 1, secret.data, secret.len);
	memcpy(ret_text + digits, "\n", 2);
	return true;
}
