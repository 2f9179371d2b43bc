/* log/previous/sealed_token.c: see sealed_token.h. */
#include "log/previous/sealed_token.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "log/auth/auth_parts.h"
#include "log/os/clock.h"
#include "log/previous/sealed_box.h"

enum { BASE64 = sodium_base64_VARIANT_URLSAFE_NO_PADDING, MAC = crypto_auth_hmacsha256_BYTES };
static const char prefix[] = PREVIOUS_TOKEN_PREFIX;

/* What a credential holds. The texts are in an arena. */
struct opened {
	const char *time, *as_user, *token;
};

bool previous_is_token(struct mu_view credential)
{
	return credential.len > sizeof prefix - 1 && !memcmp(credential.data, prefix, sizeof prefix - 1);
}

int previous_token_encode(const uint8_t cluster_public[32], const struct auth_bearer *bearer,
			  const struct mu_hash *mark, struct mu_buf *out, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf plain = {0};
	int code = auth_bearer_check(bearer, err);

	if (code)
		return code;
	mu_buf_printf(&plain, "%lld%c%s%c%s%c", (long long)clock_wall_usec(), 0,
		      bearer->as_user ? bearer->as_user : "", 0, bearer->token, 0);
	mu_buf_add(out, prefix, sizeof prefix);
	bool is_sealed =
	    previous_box_seal_to_cluster(cluster_public, mark, (struct mu_view){plain.data, plain.len}, out);

	sodium_memzero(plain.data, plain.len);
	return is_sealed ? 0 : mu_fail(err, MU_EAUTH, "the cluster's public key is invalid");
}

/* The MAC that one request carries. */
static void prove_with(const uint8_t signature[MAC], const char *time, const struct mu_hash *mark,
		       uint8_t ret[MAC])
{
	crypto_auth_hmacsha256_state mac;

	crypto_auth_hmacsha256_init(&mac, signature, MAC);
	crypto_auth_hmacsha256_update(&mac, (const uint8_t *)time, strlen(time) + 1);
	crypto_auth_hmacsha256_update(&mac, mark->b, sizeof mark->b);
	crypto_auth_hmacsha256_final(&mac, ret);
}

/* The whole token, if its signature under KEY gives the MAC in GIVEN; else NULL. */
static const char *complete_token(struct mu_view key, const char *claims, const char *time,
				  const struct mu_hash *mark, const uint8_t given[MAC],
				  struct mu_arena *arena)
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
	const char *token =
	    complete_token((struct mu_view){key.b, sizeof key.b}, claims, time, mark, given, arena);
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
	struct mu_view texts;

	if (!previous_box_open_as_cluster(keys, mark, box, arena, &texts))
		return mu_fail(err, MU_EAUTH, "the token was sealed for another cluster or another request");
	/* The zeros behind the box end the three texts, whatever it holds. */
	ret->time = (const char *)texts.data;
	ret->as_user = ret->time + strlen(ret->time) + 1;
	ret->token = ret->as_user + strlen(ret->as_user) + 1;
	return 0;
}

int previous_token_identify(const struct auth_verifier *verifier, struct mu_view credential,
			    const struct mu_hash *mark, struct auth_who *who, struct mu_err *err)
{
	struct mu_view rest = {credential.data + sizeof prefix - 1, credential.len - (sizeof prefix - 1)};
	struct opened opened = {"", "", ""};
	int code = auth__tokens_check_enabled(verifier->keys, err);

	if (code)
		return code;
	pthread_rwlock_rdlock(&auth__token_keys_lock);
	if (rest.data[0])
		code = open_proof(verifier->keys, rest, mark, verifier->arena, &opened, err);
	else
		code = open_sealed(verifier->keys, (struct mu_view){rest.data + 1, rest.len - 1}, mark,
				   verifier->arena, &opened, err);
	pthread_rwlock_unlock(&auth__token_keys_lock);
	if (code)
		return code;
	if (!previous_is_recent(strtoll(opened.time, NULL, 10), verifier->now_usec))
		return mu_fail(err, MU_EAUTH,
			       "the client's clock differs by more than %d s from the controller's; "
			       "synchronize the clocks",
			       AUTH_WINDOW_SEC);
	const struct auth_bearer bearer = {opened.token, *opened.as_user ? opened.as_user : NULL};

	return auth__token_identify(verifier, &bearer, who, err);
}
