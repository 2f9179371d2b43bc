/* log/auth/auth_jwt.h: issuing and checking JSON Web Tokens, with libsodium and GnuTLS. Only controllers link this.
 *
 * Three kinds of key are trusted:
 *   the cluster's own, derived from its secret   HS256; the claim "uid" names the user
 *   the site's shared key (jwt_key)              HS256; "sun", "username" or the configured claim names the user
 *   the public keys of a JWKS file               RS256; the configured claim, or without one the other two
 *
 * Any thread may call the functions that take a const object. */
#ifndef LOG_AUTH_AUTH_JWT_H
#define LOG_AUTH_AUTH_JWT_H

#include "log/auth/auth.h"

enum { AUTH_JWT_PUBLIC_KEYS_MAX = 32 };

struct auth_jwt {
	struct auth_token_checker checker; /* for auth_keys.tokens */
	struct mu_arena arena, shared_key_arena, public_key_arena;
	const char *user_claim; /* may be NULL */
	/* Rules for an identity provider's tokens. */
	const char *audiences, *issuers; /* the accepted values, separated by '|'; NULL: none */
	const char *domains; /* those that are removed from NAME@DOMAIN, in the same form; may be NULL */
	bool default_claims; /* "sun" and "username" come before user_claim */
	bool allow_root;     /* they may name root, SlurmUser and system accounts */
	struct {
		const char *id; /* "kid"; may be NULL */
		const char *pem;
	} public_key[AUTH_JWT_PUBLIC_KEYS_MAX];
	unsigned public_key_count;
};

/* Whether the LEN bytes at TEXT are one of the items of LIST, which are separated by '|'. */
bool auth_jwt_list_has(const char *list, const char *text, size_t len);

/* At first only the cluster's own key is trusted. */
void auth_jwt_init(struct auth_jwt *jwt);

/* Read the shared key, which other users must not be able to access, or a JWKS file, which they must not be able
 * to write. Keys in it that are not for RS256 are skipped. 0, MU_ENOENT, MU_EIO, MU_EPERM, MU_ESYNTAX.
 * One thread may call them while others use the keys. On failure the keys stay as they were. */
int auth_jwt_load_shared_key(struct auth_jwt *jwt, const char *path, bool is_reload, struct mu_err *err);
int auth_jwt_load_jwks(struct auth_jwt *jwt, const char *path, struct mu_err *err);

/* Adds the keys of the JWKS document TEXT to an object that no other thread uses. SOURCE names it in messages. */
int auth_jwt_add_jwks(struct auth_jwt *jwt, const char *source, struct mu_view text, struct mu_err *err);

/* As auth_token_checker.check, for a token that came without an envelope. KEYS must have a checker. */
int auth_jwt_verify(const struct auth_keys *keys, const char *token, int64_t now_usec, struct mu_arena *arena,
		    struct auth_who *who, struct mu_err *err);

struct auth_jwt_claims {
	uint32_t uid;
	const char *user;
	int64_t issued_sec, expires_sec;
	int64_t revoked_usec; /* as in auth_token_stamp */
	/* Not 0 for a login link. That is signed with the cluster's own key, so that no other software accepts it. */
	int64_t link_serial;
};

/* Appends a token to OUT, signed with the shared key if there is one, else with the key derived from SECRET. */
void auth_jwt_issue(const struct auth_jwt *jwt, const uint8_t secret[64],
		    const struct auth_jwt_claims *claims, struct mu_buf *out);

#endif
