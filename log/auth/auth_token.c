/* Credentials made from a JSON Web Token, for hosts without MUNGE and for portals. auth_jwt.c checks the token.
 *
 * The envelope's credential is not encrypted, so it never shows the token's signature. It has one of two forms:
 *
 *   proof  = "token:" TIME_USEC ":" HEADER "." PAYLOAD ":" HEX(HMAC(signature, TIME_USEC NUL mark))
 *   sealed = "token:" NUL crypto_box_seal(mark, TIME_USEC NUL, AS_USER NUL, TOKEN NUL)   to the cluster's key
 *
 * For a proof the controller computes the signature itself, which works only for HS256. It needs no public-key
 * operation, so it is used whenever it can be. */
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "log/auth/auth.h"
#include "log/auth/auth_parts.h"
#include "log/auth/auth_rotation.h"

enum {
	BASE64 = sodium_base64_VARIANT_URLSAFE_NO_PADDING,
	MAC = crypto_auth_hmacsha256_BYTES,
	PROOF_TOKEN_MAX = 512
};
static const char prefix[] = "token:";

/* What a credential holds. The texts are in an arena. */
struct opened {
	const char *time, *as_user, *token;
};

bool auth__is_token(struct mu_view credential)
{
	return credential.len > sizeof prefix - 1 && !memcmp(credential.data, prefix, sizeof prefix - 1);
}

bool auth_token_is_well_formed(const char *token)
{
	static const char alphabet[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
	const char *part = token;

	for (int i = 0; i < 3; i++) {
		size_t len = strspn(part, alphabet);

		if (!len || part[len] != (i < 2 ? '.' : '\0') || (i == 2 && len < 4 * MAC / 3))
			return false;
		part += len + 1;
	}
	return strlen(token) <= AUTH_TOKEN_MAX;
}

int auth_token_check_size(const char *token, struct mu_err *err)
{
	if (strlen(token) <= AUTH_TOKEN_MAX)
		return 0;
	return mu_fail(err, MU_EAUTH,
		       "The token has %zu bytes, but the maximum is %d; have its issuer leave out large claims, "
		       "such as groups",
		       strlen(token), AUTH_TOKEN_MAX);
}

void auth__token_key(const uint8_t secret[64], struct mu_hash *ret)
{
	static const char context[] = "muster-token-1";
	struct mu_hasher h;

	mu_hasher_init(&h);
	mu_hasher_add(&h, context, sizeof context);
	mu_hasher_add(&h, secret, 32); /* the seed; the other half is public */
	mu_hasher_done(&h, ret);
	sodium_memzero(&h, sizeof h);
}

/* The MAC that one request carries. */
static void prove_with(const uint8_t signature[MAC], const char *time, const struct mu_hash *mark, uint8_t ret[MAC])
{
	crypto_auth_hmacsha256_state mac;

	crypto_auth_hmacsha256_init(&mac, signature, MAC);
	crypto_auth_hmacsha256_update(&mac, (const uint8_t *)time, strlen(time) + 1);
	crypto_auth_hmacsha256_update(&mac, mark->b, sizeof mark->b);
	crypto_auth_hmacsha256_final(&mac, ret);
}

/* False if the token is too long for a proof, or its signature is no HMAC-SHA256. */
static bool encode_proof(const char *token, const char *time, const struct mu_hash *mark, struct mu_buf *out)
{
	const char *last = strrchr(token, '.');
	uint8_t signature[MAC], mac[MAC];
	char hex[2 * MAC + 1];
	size_t len = 0;

	if (strlen(token) > PROOF_TOKEN_MAX ||
	    sodium_base642bin(signature, sizeof signature, last + 1, strlen(last + 1), NULL, &len, NULL, BASE64) ||
	    len != sizeof signature)
		return false;
	prove_with(signature, time, mark, mac);
	sodium_bin2hex(hex, sizeof hex, mac, sizeof mac);
	mu_buf_printf(out, "%s%s:%.*s:%s", prefix, time, (int)(last - token), token, hex);
	sodium_memzero(signature, sizeof signature);
	return true;
}

int auth__token_encode(const struct auth_keys *keys, const struct auth_bearer *bearer, int64_t now_usec,
		       const struct mu_hash *mark, struct mu_buf *out, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf plain = {0};
	uint8_t cluster[crypto_box_PUBLICKEYBYTES];
	char time[32];

	if (auth_token_check_size(bearer->token, err))
		return MU_EAUTH;
	if (!auth_token_is_well_formed(bearer->token))
		return mu_fail(err, MU_EAUTH,
			       "SLURM_JWT does not contain a valid token; create one with scontrol token");
	if (bearer->as_user && strlen(bearer->as_user) >= AUTH_NAME_BYTES)
		return mu_fail(err, MU_EAUTH, "the user name is longer than %d bytes", AUTH_NAME_BYTES - 1);
	(void)snprintf(time, sizeof time, "%lld", (long long)now_usec);
	if (!bearer->as_user && encode_proof(bearer->token, time, mark, out))
		return 0;
	uint8_t current[32];
	auth_rotation_current(keys->cluster_public, current);
	if (crypto_sign_ed25519_pk_to_curve25519(cluster, current))
		return mu_fail(err, MU_EAUTH, "the cluster's public key is invalid");
	mu_buf_add(&plain, mark->b, sizeof mark->b);
	mu_buf_printf(&plain, "%s%c%s%c%s%c", time, 0, bearer->as_user ? bearer->as_user : "", 0, bearer->token, 0);
	mu_buf_add(out, prefix, sizeof prefix);
	int failed = crypto_box_seal(mu_buf_grow(out, plain.len + crypto_box_SEALBYTES), plain.data, plain.len, cluster);
	sodium_memzero(plain.data, plain.len);
	return failed ? mu_fail(err, MU_EAUTH, "the cluster's public key is invalid") : 0;
}

/* The whole token, if its signature under KEY gives the MAC in GIVEN; else NULL. */
static const char *complete_token(struct mu_view key, const char *claims, const char *time,
				  const struct mu_hash *mark, const uint8_t given[MAC], struct mu_arena *arena)
{
	crypto_auth_hmacsha256_state state;
	uint8_t signature[MAC], mac[MAC];
	char text[sodium_base64_ENCODED_LEN(MAC, BASE64)];

	if (!key.len)
		return NULL;
	crypto_auth_hmacsha256_init(&state, key.data, key.len);
	crypto_auth_hmacsha256_update(&state, (const uint8_t *)claims, strlen(claims));
	crypto_auth_hmacsha256_final(&state, signature);
	prove_with(signature, time, mark, mac);
	sodium_bin2base64(text, sizeof text, signature, sizeof signature, BASE64);
	return sodium_memcmp(given, mac, sizeof mac) ? NULL : mu_arena_printf(arena, "%s.%s", claims, text);
}

static int open_proof(const struct auth_keys *keys, struct mu_view proof, const struct mu_hash *mark,
		      struct mu_arena *arena, struct opened *ret, struct mu_err *err)
{
	char *rest = mu_arena_printf(arena, "%.*s", (int)proof.len, (const char *)proof.data);
	const char *time = strsep(&rest, ":");
	const char *claims = strsep(&rest, ":");
	uint8_t given[MAC];
	struct mu_hash key;
	size_t len = 0;

	if (!rest || memchr(proof.data, 0, proof.len) ||
	    sodium_hex2bin(given, sizeof given, rest, strlen(rest), NULL, &len, NULL) || len != sizeof given)
		return mu_fail(err, MU_EAUTH, "the token is malformed");
	auth__token_key(keys->cluster_secret, &key);
	const char *token = complete_token((struct mu_view){key.b, sizeof key.b}, claims, time, mark, given, arena);
	sodium_memzero(&key, sizeof key);
	if (!token)
		token = complete_token(keys->tokens->shared_key, claims, time, mark, given, arena);
	if (!token)
		return mu_fail(err, MU_EAUTH, "%s", AUTH__TOKEN_FOREIGN);
	*ret = (struct opened){time, "", token};
	return 0;
}

static int open_sealed(const struct auth_keys *keys, struct mu_view box, const struct mu_hash *mark,
		       struct mu_arena *arena, struct opened *ret, struct mu_err *err)
{
	uint8_t public_key[crypto_box_PUBLICKEYBYTES], secret[crypto_box_SECRETKEYBYTES];
	/* The spare zeros end the three texts, whatever the box holds. */
	uint8_t *plain = mu_arena_alloc(arena, box.len + 3);
	bool opens = box.len > crypto_box_SEALBYTES + sizeof mark->b &&
		     crypto_sign_ed25519_sk_to_curve25519(secret, keys->cluster_secret) == 0 &&
		     crypto_scalarmult_base(public_key, secret) == 0 &&
		     crypto_box_seal_open(plain, box.data, box.len, public_key, secret) == 0;

	sodium_memzero(secret, sizeof secret);
	if (!opens || sodium_memcmp(plain, mark->b, sizeof mark->b))
		return mu_fail(err, MU_EAUTH, "the token was sealed for another cluster or another request");
	const char *time = (const char *)plain + sizeof mark->b;
	const char *as_user = time + strlen(time) + 1;
	const char *token = as_user + strlen(as_user) + 1;
	if (strlen(as_user) >= AUTH_NAME_BYTES || !auth_token_is_well_formed(token))
		return mu_fail(err, MU_EAUTH, "the token is malformed");
	*ret = (struct opened){time, as_user, token};
	return 0;
}

pthread_rwlock_t auth__token_keys_lock = PTHREAD_RWLOCK_WRITER_NONRECURSIVE_INITIALIZER_NP;

int auth__token_decode(const struct auth_keys *keys, struct mu_view credential, const struct mu_hash *mark,
		       int64_t now_usec, struct mu_arena *arena, struct auth_who *who, struct mu_err *err)
{
	static const int64_t window = AUTH_WINDOW_SEC * INT64_C(1000000);
	struct mu_view rest = {credential.data + sizeof prefix - 1, credential.len - (sizeof prefix - 1)};
	struct opened opened = {"", "", ""};

	pthread_rwlock_rdlock(&auth__token_keys_lock);
	int code = rest.data[0] ? open_proof(keys, rest, mark, arena, &opened, err)
				: open_sealed(keys, (struct mu_view){rest.data + 1, rest.len - 1}, mark, arena, &opened, err);

	if (!code)
		code = keys->tokens->check(keys, opened.token, now_usec, arena, who, err);
	pthread_rwlock_unlock(&auth__token_keys_lock);
	if (code)
		return code;
	int64_t at = strtoll(opened.time, NULL, 10);
	if (at < now_usec - window || at > now_usec + window)
		return mu_fail(err, MU_EAUTH,
			       "the client's clock differs by more than %d s from the controller's; "
			       "synchronize the clocks",
			       AUTH_WINDOW_SEC);
	who->as_user = *opened.as_user ? opened.as_user : NULL;
	return 0;
}
