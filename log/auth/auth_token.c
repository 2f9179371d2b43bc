/* JSON Web Tokens as credentials, for hosts without MUNGE and for portals. auth_jwt.c checks their content. */
#include <sodium.h>
#include <string.h>

#include "log/auth/auth.h"
#include "log/auth/auth_parts.h"

enum { MAC = crypto_auth_hmacsha256_BYTES };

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

int auth_bearer_check(const struct auth_bearer *bearer, struct mu_err *err)
{
	if (auth_token_check_size(bearer->token, err))
		return MU_EAUTH;
	if (!auth_token_is_well_formed(bearer->token))
		return mu_fail(err, MU_EAUTH,
			       "SLURM_JWT does not contain a valid token; create one with scontrol token");
	if (bearer->as_user && strlen(bearer->as_user) >= AUTH_NAME_BYTES)
		return mu_fail(err, MU_EAUTH, "the user name is longer than %d bytes", AUTH_NAME_BYTES - 1);
	return 0;
}

int auth__tokens_check_enabled(const struct auth_keys *keys, struct mu_err *err)
{
	if (keys && keys->has_secret && keys->tokens)
		return 0;
	return mu_fail(err, MU_EAUTH, "token authentication is disabled; set AuthAltTypes=auth/jwt to enable it");
}

pthread_rwlock_t auth__token_keys_lock = PTHREAD_RWLOCK_WRITER_NONRECURSIVE_INITIALIZER_NP;

int auth__token_identify(const struct auth_verifier *verifier, const struct auth_bearer *bearer,
			 struct auth_who *who, struct mu_err *err)
{
	const struct auth_keys *keys = verifier->keys;
	int code = auth__tokens_check_enabled(keys, err);

	if (code)
		return code;
	if (!bearer->token || auth_bearer_check(bearer, NULL))
		return mu_fail(err, MU_EAUTH, "the token is malformed");
	pthread_rwlock_rdlock(&auth__token_keys_lock);
	code = keys->tokens->check(keys, bearer->token, verifier->now_usec, verifier->arena, who, err);
	pthread_rwlock_unlock(&auth__token_keys_lock);
	who->as_user = bearer->as_user;
	who->gid = UINT32_MAX; /* A token names no group. */
	who->credential = MU_CREDENTIAL_TOKEN;
	return code;
}
