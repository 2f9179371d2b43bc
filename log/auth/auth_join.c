/* log/auth/auth_join.c: see auth_join.h. */
#include "log/auth/auth_join.h"

#include <sodium.h>
#include <stdio.h>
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
	AT_REPLY_KEY = KEY_BYTES,
	AT_CLAIMS_LEN = AT_REPLY_KEY + KEY_BYTES,
	AT_CLAIMS = AT_CLAIMS_LEN + 4,
	REQUEST_BYTES_MAX = 4096,
	USEC_PER_SEC = 1000000
};
static const char token_prefix[] = "MJ1";
/* No envelope begins with a zero byte: protobuf has no field number 0. */
static const uint8_t request_magic[8] = {0, 'M', 'U', 'J', 'O', 'I', 'N', '1'};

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
	*ret = (struct auth_join_token){.claims_len = len - KEY_BYTES - CHECK_BYTES,
					.expiry_usec = expiry_usec_of(bytes)};
	memcpy(ret->cluster_public, bytes, KEY_BYTES);
	memcpy(ret->claims, bytes, ret->claims_len);
	memcpy(ret->address, bytes + CLAIM_ADDRESS, ret->claims_len - CLAIM_ADDRESS);
	memcpy(ret->key, bytes + ret->claims_len, KEY_BYTES);
	sodium_memzero(bytes, sizeof bytes);
	return 0;
}

int auth_join_seal(const struct auth_join_token *token, struct mu_view body, struct mu_buf *out,
		   struct auth_sent *ret_sent, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf plain = {0};
	struct auth_sent sent = {.sealed = true, .credential = true};
	uint8_t cluster[KEY_BYTES];
	size_t start = out->len;

	auth__sodium();
	if (crypto_sign_ed25519_pk_to_curve25519(cluster, token->cluster_public) != 0)
		return mu_fail(err, MU_EAUTH, "the join token was altered: its public key is invalid");
	crypto_box_keypair(sent.reply_public, sent.reply_secret);
	mu_buf_grow(&plain, AT_CLAIMS);
	memcpy(plain.data + AT_REPLY_KEY, sent.reply_public, KEY_BYTES);
	mu_put_be32(plain.data + AT_CLAIMS_LEN, (uint32_t)token->claims_len);
	mu_buf_add(&plain, token->claims, token->claims_len);
	mu_buf_add(&plain, body.data, body.len);
	crypto_generichash(plain.data, KEY_BYTES, plain.data + KEY_BYTES, plain.len - KEY_BYTES, token->key,
			   KEY_BYTES);
	mu_buf_add(out, request_magic, sizeof request_magic);
	if (crypto_box_seal(mu_buf_grow(out, plain.len + crypto_box_SEALBYTES), plain.data, plain.len,
			    cluster) != 0)
		return mu_fail(err, MU_EAUTH, "the join token was altered: its public key is invalid");
	mu_hash_bytes(out->data + start, out->len - start, &sent.request);
	*ret_sent = sent;
	sodium_memzero(&sent, sizeof sent);
	return 0;
}

bool auth_join_is_request(struct mu_view bytes)
{
	return bytes.len >= sizeof request_magic &&
	       memcmp(bytes.data, request_magic, sizeof request_magic) == 0;
}

/* The plain text in ARENA, at least AT_CLAIMS bytes; empty if BYTES were not sealed to this cluster. */
static struct mu_view unseal(const struct auth_keys *keys, struct mu_view bytes, struct mu_arena *arena)
{
	const size_t overhead = sizeof request_magic + crypto_box_SEALBYTES;
	uint8_t public[KEY_BYTES], secret[KEY_BYTES];

	if (!keys->has_secret || bytes.len < overhead + AT_CLAIMS || bytes.len > REQUEST_BYTES_MAX)
		return (struct mu_view){0};
	uint8_t *plain = mu_arena_alloc(arena, bytes.len - overhead);
	bool opened = crypto_sign_ed25519_sk_to_curve25519(secret, keys->cluster_secret) == 0 &&
		      crypto_scalarmult_base(public, secret) == 0 &&
		      crypto_box_seal_open(plain, bytes.data + sizeof request_magic,
					   bytes.len - sizeof request_magic, public, secret) == 0;
	sodium_memzero(secret, sizeof secret);
	return (struct mu_view){plain, opened ? bytes.len - overhead : 0};
}

static bool is_authentic(const struct auth_keys *keys, struct mu_view plain, size_t claims_len)
{
	uint8_t key[KEY_BYTES], mac[KEY_BYTES];

	if (claims_len < CLAIM_ADDRESS || claims_len > plain.len - AT_CLAIMS)
		return false;
	derive_key(keys->cluster_secret, plain.data + AT_CLAIMS, claims_len, key);
	crypto_generichash(mac, sizeof mac, plain.data + KEY_BYTES, plain.len - KEY_BYTES, key, sizeof key);
	sodium_memzero(key, sizeof key);
	return sodium_memcmp(mac, plain.data, sizeof mac) == 0;
}

int auth_join_verify(const struct auth_keys *keys, struct mu_view bytes, const struct wire_peer *peer,
		     int64_t now_usec, struct mu_arena *arena, struct auth_who *ret_who,
		     struct mu_view *ret_body, struct mu_err *err)
{
	const char *host = peer->address + (*peer->address == '['), *colon = strrchr(host, ':');
	int host_len = colon ? (int)(colon - host) - (host != peer->address) : (int)strlen(host);

	auth__sodium();
	*ret_who = (struct auth_who){.uid = UINT32_MAX, .gid = UINT32_MAX, .sign_reply = true};
	(void)snprintf(ret_who->host, sizeof ret_who->host, "%.*s", host_len, host);
	mu_hash_bytes(bytes.data, bytes.len, &ret_who->request);
	struct mu_view plain = unseal(keys, bytes, arena);
	if (!plain.len)
		return mu_fail(err, MU_EAUTH, "the join token belongs to another cluster");
	size_t claims_len = mu_get_be32(plain.data + AT_CLAIMS_LEN);
	if (!is_authentic(keys, plain, claims_len))
		return mu_fail(err, MU_EAUTH, "the join token was altered or not issued by this cluster");
	int64_t expiry_usec = expiry_usec_of(plain.data + AT_CLAIMS);
	if (now_usec >= expiry_usec)
		return mu_fail(
		    err, MU_EAUTH,
		    "the join token expired %lld s ago; create a new one with `muster controller token`",
		    (long long)((now_usec - expiry_usec) / USEC_PER_SEC));
	ret_who->seal_reply = ret_who->encrypted = true;
	memcpy(ret_who->reply_key, plain.data + AT_REPLY_KEY, KEY_BYTES);
	ret_who->credential = MU_CREDENTIAL_JOIN_TOKEN;
	mu_hash_bytes(plain.data + AT_CLAIMS, claims_len, &ret_who->join_token);
	*ret_body = (struct mu_view){plain.data + AT_CLAIMS + claims_len, plain.len - AT_CLAIMS - claims_len};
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
