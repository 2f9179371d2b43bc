/* log/auth/auth_jwt.c: see auth_jwt.h. */
#include "log/auth/auth_jwt.h"

#include <errno.h>
#include <fcntl.h>
#include <gnutls/abstract.h>
#include <jansson.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "log/auth/auth_parts.h"
#include "log/os/safe_open.h"
#include "proto/base/alloc.h"
#include "proto/base/text_file.h"

enum {
	KEY_FILE_MAX = 1 << 20,
	SHARED_BYTES_MIN = 32, /* RFC 7518, section 3.2 */
	RSA_BYTES_MIN = 256,   /* RFC 7518, section 3.3 */
	RSA_BYTES_MAX = 2048
};

static const char REVOKED_CLAIM[] = "muster_revoked";

/* ---- checking ---- */

/* A token whose signature has not been checked. */
struct token {
	json_t *header, *claims;
	struct mu_view signed_part; /* HEADER.CLAIMS as it was sent */
	struct mu_view signature;
};

static void token_done(struct token *token)
{
	json_decref(token->header);
	json_decref(token->claims);
}

static bool decode_part(const char *start, const char *end, struct mu_arena *arena, struct mu_view *ret)
{
	size_t len = (size_t)(end - start);
	uint8_t *bytes = mu_arena_alloc(arena, len + 1);

	ret->data = bytes;
	return sodium_base642bin(bytes, len, start, len, NULL, &ret->len, NULL,
				 sodium_base64_VARIANT_URLSAFE_NO_PADDING) == 0;
}

static json_t *decode_json(const char *start, const char *end, struct mu_arena *arena)
{
	struct mu_view text = {0};

	if (!decode_part(start, end, arena, &text))
		return NULL;
	return json_loadb((const char *)text.data, text.len, 0, NULL);
}

/* The compact form of RFC 7515, section 7.1. Call token_done also after a failure. */
static bool decode_token(const char *text, struct mu_arena *arena, struct token *token)
{
	const char *first = strchr(text, '.');
	const char *last = strrchr(text, '.');

	if (!first || first == last)
		return false;
	token->header = decode_json(text, first, arena);
	token->claims = decode_json(first + 1, last, arena);
	token->signed_part = (struct mu_view){(const uint8_t *)text, (size_t)(last - text)};
	return json_is_object(token->header) && json_is_object(token->claims) &&
	       decode_part(last + 1, last + strlen(last), arena, &token->signature);
}

static void sign_hs256(struct mu_view text, struct mu_view key, uint8_t ret[crypto_auth_hmacsha256_BYTES])
{
	crypto_auth_hmacsha256_state state;

	crypto_auth_hmacsha256_init(&state, key.data, key.len);
	crypto_auth_hmacsha256_update(&state, text.data, text.len);
	crypto_auth_hmacsha256_final(&state, ret);
}

static bool has_hs256_signature(const struct token *token, struct mu_view key)
{
	uint8_t expected[crypto_auth_hmacsha256_BYTES];

	if (!key.len || token->signature.len != sizeof expected)
		return false;
	sign_hs256(token->signed_part, key, expected);
	bool valid = sodium_memcmp(expected, token->signature.data, sizeof expected) == 0;
	sodium_memzero(expected, sizeof expected);
	return valid;
}

static gnutls_datum_t datum(const void *data, size_t len)
{
	return (gnutls_datum_t){(unsigned char *)data, (unsigned)len};
}

static bool has_rs256_signature(const struct token *token, const char *pem)
{
	gnutls_datum_t text = datum(pem, strlen(pem));
	gnutls_datum_t data = datum(token->signed_part.data, token->signed_part.len);
	gnutls_datum_t signature = datum(token->signature.data, token->signature.len);
	gnutls_pubkey_t key = NULL;

	if (gnutls_pubkey_init(&key) < 0)
		return false;
	bool valid = gnutls_pubkey_import(key, &text, GNUTLS_X509_FMT_PEM) == 0 &&
		     gnutls_pubkey_verify_data2(key, GNUTLS_SIGN_RSA_SHA256, 0, &data, &signature) >= 0;
	gnutls_pubkey_deinit(key);
	return valid;
}

static bool is_signed_by_cluster(const uint8_t secret[64], const struct token *token)
{
	struct mu_hash key;

	auth__token_key(secret, &key);
	bool valid = has_hs256_signature(token, (struct mu_view){key.b, sizeof key.b});
	sodium_memzero(&key, sizeof key);
	return valid;
}

static bool is_signed_by_provider(const struct auth_jwt *jwt, const struct token *token)
{
	const char *key_id = json_string_value(json_object_get(token->header, "kid"));

	for (unsigned i = 0; i < jwt->public_key_count; i++) {
		const char *id = jwt->public_key[i].id;

		if ((!id || !key_id || strcmp(id, key_id) == 0) &&
		    has_rs256_signature(token, jwt->public_key[i].pem))
			return true;
	}
	return false;
}

static int check_times(const json_t *claims, int64_t now_usec, struct mu_err *err)
{
	const json_t *expires = json_object_get(claims, "exp");
	double now_sec = (double)now_usec / 1e6;

	if (!json_is_number(expires) || !json_is_number(json_object_get(claims, "iat")))
		return mu_fail(err, MU_EAUTH, "the token lacks the claim exp or iat");
	if (now_sec >= json_number_value(expires))
		return mu_fail(err, MU_EAUTH, "the token has expired; create a new one with scontrol token");
	/* The issuer's clock may be ahead. A later date would escape a revocation. */
	if (now_sec + MU_TOKEN_AHEAD_SEC < json_number_value(json_object_get(claims, "iat")))
		return mu_fail(
		    err, MU_EAUTH,
		    "the token is dated more than %d s ahead (claim iat); synchronize the clocks of "
		    "its issuer and the controllers",
		    MU_TOKEN_AHEAD_SEC);
	if (now_sec + AUTH_WINDOW_SEC < json_number_value(json_object_get(claims, "nbf")))
		return mu_fail(err, MU_EAUTH, "the token is not valid yet (claim nbf)");
	return 0;
}

bool auth_jwt_list_has(const char *list, const char *text, size_t len)
{
	for (const char *p = list; len && *p; p += strcspn(p, "|"), p += *p == '|')
		if (strcspn(p, "|") == len && memcmp(p, text, len) == 0)
			return true;
	return false;
}

static bool is_listed(const char *list, const json_t *value)
{
	return auth_jwt_list_has(list, json_string_value(value), json_string_length(value));
}

/* A provider signs for all its applications, and may do so for several issuers, with the same keys (RFC 8725,
 * sections 3.8 and 3.9). */
static int check_scope(const struct auth_jwt *jwt, const json_t *claims, struct mu_err *err)
{
	if (!jwt->audiences || !jwt->issuers)
		return mu_fail(err, MU_EAUTH,
			       "the identity provider's tokens are refused until the administrator sets "
			       "jwks_audience and jwks_issuer in AuthAltParameters");
	const json_t *audience = json_object_get(claims, "aud");
	bool is_for_us = is_listed(jwt->audiences, audience);

	for (size_t i = 0; !is_for_us && i < json_array_size(audience); i++)
		is_for_us = is_listed(jwt->audiences, json_array_get(audience, i));
	if (!is_listed(jwt->issuers, json_object_get(claims, "iss")))
		return mu_fail(err, MU_EAUTH,
			       "the token is from another issuer: its claim iss must be \"%s\"",
			       jwt->issuers);
	if (!is_for_us)
		return mu_fail(err, MU_EAUTH,
			       "the token is for another application: its claim aud must include \"%s\"",
			       jwt->audiences);
	return 0;
}

static bool is_trusted_domain(const struct auth_jwt *jwt, const char *domain, struct mu_arena *arena)
{
	char *rest = mu_arena_strdup(arena, jwt->domains);

	for (const char *trusted; (trusted = strsep(&rest, "|"));)
		if (*trusted && strcasecmp(trusted, domain) == 0)
			return true;
	return false;
}

/* Shortens USER, the value of CLAIM, from NAME@DOMAIN to NAME. */
static int remove_domain(const struct auth_jwt *jwt, const json_t *claims, const char *claim, char *user,
			 struct mu_arena *arena, struct mu_err *err)
{
	char *at = strchr(user, '@');
	const json_t *verified = json_object_get(claims, "email_verified");

	/* Users can often enter any address (OpenID Connect Core 1.0, section 5.1). */
	if (strcmp(claim, "email") == 0 && !json_is_true(verified) && !is_listed("true", verified))
		return mu_fail(
		    err, MU_EAUTH,
		    "the identity provider has not verified the address %s (claim email_verified); "
		    "verify it there, or have userclaimfield name another claim",
		    user);
	if (!at)
		return 0;
	if (at == user || !is_trusted_domain(jwt, at + 1, arena))
		return mu_fail(err, MU_EAUTH,
			       "%s is not a user of a trusted domain; log in with an account of %s "
			       "(AuthAltParameters=jwks_domains)",
			       user, jwt->domains);
	*at = '\0';
	return 0;
}

static int read_user(const struct auth_jwt *jwt, const json_t *claims, bool from_provider,
		     struct mu_arena *arena, struct auth_who *who, struct mu_err *err)
{
	const char *const names[] = {"sun", "username", jwt->user_claim};
	/* A provider may let its users choose the other claims. */
	bool only_configured = from_provider && jwt->user_claim && !jwt->default_claims;

	for (size_t i = only_configured ? 2 : 0; i < sizeof names / sizeof *names && names[i]; i++) {
		const char *user = json_string_value(json_object_get(claims, names[i]));

		if (user && *user && strlen(user) < AUTH_NAME_BYTES) {
			char *name = mu_arena_strdup(arena, user);

			if (from_provider && jwt->domains &&
			    remove_domain(jwt, claims, names[i], name, arena, err))
				return MU_EAUTH;
			who->token_user = name;
			return 0;
		}
	}
	if (only_configured)
		return mu_fail(
		    err, MU_EAUTH,
		    "the token names no user: it needs the claim %s (AuthAltParameters=userclaimfield)",
		    jwt->user_claim);
	return mu_fail(err, MU_EAUTH,
		       "the token names no user: it needs the claim sun or username, or the one that "
		       "AuthAltParameters=userclaimfield names");
}

/* The date has been checked. Whoever has a key for HS256 can act as anybody, so that claim of Muster's is believed. */
static struct auth_token_stamp read_stamp(const json_t *claims, bool from_provider)
{
	const json_t *revoked = from_provider ? NULL : json_object_get(claims, REVOKED_CLAIM);
	double issued_sec = json_number_value(json_object_get(claims, "iat"));

	return (struct auth_token_stamp){.issued_sec = issued_sec > 0 ? (int64_t)issued_sec : 0,
					 .has_revoked_usec = json_is_integer(revoked),
					 .revoked_usec = json_integer_value(revoked)};
}

static int check(const struct auth_keys *keys, const char *text, int64_t now_usec, struct mu_arena *arena,
		 struct auth_who *who, struct mu_err *err)
{
	const struct auth_jwt *jwt = (const struct auth_jwt *)keys->tokens;
	MU_CLEANUP(token_done) struct token token = {0};

	if (!decode_token(text, arena, &token))
		return mu_fail(err, MU_EAUTH, "the token is malformed");
	/* RFC 7515, section 4.1.11: Muster knows no extension. */
	if (json_object_get(token.header, "crit"))
		return mu_fail(err, MU_EAUTH,
			       "the token needs an extension that is not supported (header crit); have its "
			       "issuer leave that out");
	/* Each algorithm has its own keys, so a public key cannot be passed off as a secret one. */
	const json_t *algorithm = json_object_get(token.header, "alg");
	bool from_provider = is_listed("RS256", algorithm);
	if (!from_provider && !is_listed("HS256", algorithm))
		return mu_fail(err, MU_EAUTH, "the token must be signed with HS256 or RS256");
	bool is_own = !from_provider && is_signed_by_cluster(keys->cluster_secret, &token);
	bool is_signed = from_provider ? is_signed_by_provider(jwt, &token)
				       : is_own || has_hs256_signature(&token, jwt->checker.shared_key);
	if (!is_signed && from_provider)
		return mu_fail(err, MU_EAUTH,
			       AUTH__TOKEN_FOREIGN
			       "; if the identity provider has a new key, try again in a "
			       "minute, or ask the administrator to run muster doctor on the controllers");
	if (!is_signed)
		return mu_fail(err, MU_EAUTH, "%s", AUTH__TOKEN_FOREIGN);

	const json_t *claims = token.claims;
	if (check_times(claims, now_usec, err) || (from_provider && check_scope(jwt, claims, err)))
		return MU_EAUTH;
	who->stamp = read_stamp(claims, from_provider);
	who->unprivileged = from_provider && !jwt->allow_root;
	who->is_login_link = is_own && json_object_get(claims, "login");
	/* Another issuer may mean something else by "uid". */
	const json_t *uid = json_object_get(claims, "uid");
	if (!is_own || !json_is_integer(uid))
		return read_user(jwt, claims, from_provider, arena, who, err);
	who->uid = who->stamp.uid = (uint32_t)json_integer_value(uid);
	return 0;
}

int auth_jwt_verify(const struct auth_keys *keys, const char *token, int64_t now_usec, struct mu_arena *arena,
		    struct auth_who *who, struct mu_err *err)
{
	if (auth_token_check_size(token, err))
		return MU_EAUTH;
	pthread_rwlock_rdlock(&auth__token_keys_lock);
	int code = check(keys, token, now_usec, arena, who, err);
	pthread_rwlock_unlock(&auth__token_keys_lock);
	return code;
}

void auth_jwt_init(struct auth_jwt *jwt)
{
	auth__sodium();
	*jwt = (struct auth_jwt){.checker.check = check};
}

/* ---- issuing ---- */

static void add_base64url(struct mu_buf *out, const void *data, size_t len)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	size_t size = sodium_base64_encoded_len(len, sodium_base64_VARIANT_URLSAFE_NO_PADDING);
	char *text = mu_arena_alloc(&arena, size);

	mu_buf_str(out, sodium_bin2base64(text, size, data, len, sodium_base64_VARIANT_URLSAFE_NO_PADDING));
}

static void set_integer(json_t *object, const char *name, int64_t value)
{
	if (json_object_set_new(object, name, json_integer(value)))
		abort();
}

static void add_claims(struct mu_buf *out, const struct auth_jwt_claims *claims, bool is_own)
{
	MU_CLEANUP(json_decrefp) json_t *object = json_object();

	set_integer(object, "exp", claims->expires_sec);
	set_integer(object, "iat", claims->issued_sec);
	set_integer(object, REVOKED_CLAIM, claims->revoked_usec);
	if (is_own)
		set_integer(object, "uid", claims->uid);
	if (claims->link_serial)
		set_integer(object, "login", claims->link_serial);
	/* This fails for a name that is not UTF-8, which only a token with a uid can do without. */
	if (!is_own || !claims->link_serial)
		(void)json_object_set_new(object, "sun", json_string(claims->user));
	char *text = mu_allocated(json_dumps(object, JSON_COMPACT | JSON_SORT_KEYS));
	add_base64url(out, text, strlen(text));
	free(text);
}

void auth_jwt_issue(const struct auth_jwt *jwt, const uint8_t secret[64],
		    const struct auth_jwt_claims *claims, struct mu_buf *out)
{
	static const char header[] = "{\"alg\":\"HS256\",\"typ\":\"JWT\"}";
	uint8_t signature[crypto_auth_hmacsha256_BYTES];
	size_t start = out->len;

	pthread_rwlock_rdlock(&auth__token_keys_lock);
	struct mu_view key = jwt->checker.shared_key;
	struct mu_hash own_key;
	bool is_own = !key.len || claims->link_serial;

	auth__token_key(secret, &own_key);
	if (is_own)
		key = (struct mu_view){own_key.b, sizeof own_key.b};
	add_base64url(out, header, strlen(header));
	mu_buf_str(out, ".");
	add_claims(out, claims, is_own);
	sign_hs256((struct mu_view){out->data + start, out->len - start}, key, signature);
	pthread_rwlock_unlock(&auth__token_keys_lock);
	mu_buf_str(out, ".");
	add_base64url(out, signature, sizeof signature);
	sodium_memzero(&own_key, sizeof own_key);
}

/* ---- key files ---- */

static int read_key_file(const char *path, mode_t forbidden, struct mu_arena *arena, struct mu_view *ret,
			 struct mu_err *err)
{
	int fd = safe_open(path, O_RDONLY | O_NONBLOCK, 0);
	struct stat st;
	int code = 0;

	if (fd < 0)
		return mu_fail(err, errno == ENOENT ? MU_ENOENT : MU_EIO, "cannot read %s: %s", path,
			       safe_open_error(errno));
	if (fstat(fd, &st) || !S_ISREG(st.st_mode) || st.st_size == 0 || st.st_size > KEY_FILE_MAX)
		code = mu_fail(err, MU_ESYNTAX, "%s must be a file of 1 to %d bytes", path, KEY_FILE_MAX);
	else if (st.st_mode & forbidden)
		code =
		    mu_fail(err, MU_EPERM, "other users have access to %s (mode %03o); run chmod 600 on it",
			    path, st.st_mode & 0777);
	uint8_t *data = code ? NULL : mu_arena_alloc(arena, (size_t)st.st_size);
	if (!code && read(fd, data, (size_t)st.st_size) != st.st_size)
		code = mu_fail(err, MU_EIO, "cannot read %s: %s", path, strerror(errno));
	close(fd);
	if (!code)
		*ret = (struct mu_view){data, (size_t)st.st_size};
	return code;
}

static void swap_arenas(struct mu_arena *a, struct mu_arena *b)
{
	struct mu_arena first = *a;

	*a = *b;
	*b = first;
}

int auth_jwt_load_shared_key(struct auth_jwt *jwt, const char *path, bool is_reload, struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct mu_view key = {0};
	int code = read_key_file(path, S_IRWXO, &arena, &key, err);

	if (code)
		return code;
	/* Any bytes are a key, so only the length can show that a file was cut short. */
	if (is_reload && key.len < SHARED_BYTES_MIN &&
	    (key.len != jwt->checker.shared_key.len ||
	     sodium_memcmp(key.data, jwt->checker.shared_key.data, key.len)))
		return mu_fail(err, MU_ESYNTAX, "%s has only %zu bytes; a new key needs at least %d", path,
			       key.len, SHARED_BYTES_MIN);
	pthread_rwlock_wrlock(&auth__token_keys_lock);
	jwt->checker.shared_key = key;
	swap_arenas(&jwt->shared_key_arena, &arena);
	pthread_rwlock_unlock(&auth__token_keys_lock);
	return 0;
}

/* Reads member NAME of KEY, an unsigned number in base64url of at least MIN_BYTES. */
static bool read_number(const json_t *key, const char *name, size_t min_bytes, struct mu_arena *arena,
			gnutls_datum_t *ret)
{
	const char *text = json_string_value(json_object_get(key, name));
	struct mu_view number = {0};

	if (!text || !decode_part(text, text + strcspn(text, "="), arena, &number))
		return false;
	if (number.len < min_bytes || number.len > RSA_BYTES_MAX)
		return false;
	*ret = datum(number.data, number.len);
	return true;
}

/* The key in PEM, in which equal keys have equal text. NULL for a bad key. */
static const char *rsa_key_as_pem(const json_t *key, struct mu_arena *arena)
{
	gnutls_datum_t modulus, exponent, pem;
	gnutls_pubkey_t public_key = NULL;
	const char *text = NULL;

	if (!read_number(key, "n", RSA_BYTES_MIN, arena, &modulus) ||
	    !read_number(key, "e", 1, arena, &exponent))
		return NULL;
	if (gnutls_pubkey_init(&public_key) < 0)
		return NULL;
	if (gnutls_pubkey_import_rsa_raw(public_key, &modulus, &exponent) == 0 &&
	    gnutls_pubkey_export2(public_key, GNUTLS_X509_FMT_PEM, &pem) == 0) {
		text = mu_arena_printf(arena, "%.*s", (int)pem.size, (const char *)pem.data);
		gnutls_free(pem.data);
	}
	gnutls_pubkey_deinit(public_key);
	return text;
}

static bool member_is(const json_t *object, const char *name, const char *value, bool if_absent)
{
	const char *text = json_string_value(json_object_get(object, name));

	return text ? strcmp(text, value) == 0 : if_absent;
}

int auth_jwt_add_jwks(struct auth_jwt *jwt, const char *source, struct mu_view text, struct mu_err *err)
{
	json_error_t error;
	unsigned count = jwt->public_key_count;
	int code = mu_text_verbatim(source, text, &text, err);

	if (code)
		return code;
	MU_CLEANUP(json_decrefp) json_t *set = json_loadb((const char *)text.data, text.len, 0, &error);
	if (!set)
		return mu_fail(err, MU_ESYNTAX, "%s, line %d: not JSON in UTF-8: %s", source, error.line,
			       error.text);
	const json_t *list = json_object_get(set, "keys");
	for (size_t i = 0; i < json_array_size(list); i++) {
		const json_t *key = json_array_get(list, i);

		if (!member_is(key, "kty", "RSA", false) || !member_is(key, "alg", "RS256", true) ||
		    !member_is(key, "use", "sig", true))
			continue;
		if (count == AUTH_JWT_PUBLIC_KEYS_MAX)
			return mu_fail(err, MU_ESYNTAX, "%s has more than %u RS256 keys", source, count);
		jwt->public_key[count].id =
		    mu_arena_strdup(&jwt->arena, json_string_value(json_object_get(key, "kid")));
		jwt->public_key[count].pem = rsa_key_as_pem(key, &jwt->arena);
		if (!jwt->public_key[count++].pem)
			return mu_fail(
			    err, MU_ESYNTAX,
			    "%s: key %zu needs the members n and e in base64url, and at least 2048 bits",
			    source, i + 1);
	}
	if (count == jwt->public_key_count)
		return mu_fail(err, MU_ESYNTAX, "%s has no RS256 key in its array \"keys\"", source);
	jwt->public_key_count = count;
	return 0;
}

int auth_jwt_load_jwks(struct auth_jwt *jwt, const char *path, struct mu_err *err)
{
	struct auth_jwt fresh = {0};
	struct mu_view text = {0};
	int code = read_key_file(path, S_IWOTH, &fresh.arena, &text, err);

	if (!code)
		code = auth_jwt_add_jwks(&fresh, path, text, err);
	if (!code) {
		pthread_rwlock_wrlock(&auth__token_keys_lock);
		memcpy(jwt->public_key, fresh.public_key, sizeof jwt->public_key);
		jwt->public_key_count = fresh.public_key_count;
		swap_arenas(&jwt->public_key_arena, &fresh.arena);
		pthread_rwlock_unlock(&auth__token_keys_lock);
	}
	mu_arena_free(&fresh.arena);
	return code;
}
