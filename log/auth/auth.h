/* log/auth/auth.h: credentials of requests. Start closed: there is no open default.
 *
 * Owns: envelope bytes in and out (log/auth/envelope.proto draws them), key files, the name service. Leaves to others:
 * what a proven identity may do, where the keys of nodes are enrolled, moving bytes (log/net/wire.h).
 *
 * On a Unix socket the kernel names the user. Over TCP a request travels in TLS, to a server that has proven the
 * cluster's key (auth_discover.h), and has one of four credentials:
 *
 *   MUNGE       Its payload is a hash of the channel binding, so it is of no use on another connection.
 *   a token     It comes with the channel binding. Whoever has the token itself can use it anywhere.
 *   a node      The client has proven that node's enrolled key in the handshake.
 *   join token  See auth_join.h.
 *
 * TLS rules out replays, so a server remembers no credential.
 *
 * Threads: every function may be called from any thread. Only auth_user_lookup and the MUNGE paths may block
 * for long. */
#ifndef LOG_AUTH_H
#define LOG_AUTH_H

#include <stdbool.h>
#include <stdint.h>

#include "log/net/wire.h"
#include "log/auth/previous_sender.h"
#include "proto/base/arena.h"
#include "proto/base/buf.h"
#include "proto/base/credential.h"
#include "proto/base/err.h"
#include "proto/base/hash.h"

enum {
	AUTH_WINDOW_SEC = 300, /* a node's clock may differ by this much; a MUNGE credential lives as long */
	AUTH_NODE_MAX = 255,   /* bytes of a node's name */
	AUTH_TOKEN_MAX = 8192,	 /* characters of a token */
	AUTH_NAME_BYTES = 256
};

/* How a controller checks tokens. log/auth/auth_jwt.h provides it, so that only controllers link what it needs. */
struct auth_keys;
struct auth_who;
struct auth_token_checker {
	struct mu_view shared_key; /* for HS256, besides the cluster's own; may be empty */
	/* Verifies TOKEN and sets WHO->uid or WHO->token_user. 0 or MU_EAUTH. */
	int (*check)(const struct auth_keys *keys, const char *token, int64_t now_usec, struct mu_arena *arena,
		     struct auth_who *who, struct mu_err *err);
};

/* Keys are files of 0600 (secret) or 0644 (public), hex text, one line. Zero-initialise. */
struct auth_keys {
	uint8_t cluster_secret[64]; /* Ed25519, controllers only */
	bool has_secret;
	uint8_t cluster_public[32]; /* everyone */
	bool has_public; /* auth_load_* callers set it */
	uint8_t node_secret[64]; /* agents only: the node's own */
	uint8_t node_public[32];
	bool has_node;
	struct mu_view rotations; /* servers only: see auth_rotation.h */
	const struct auth_token_checker *tokens; /* NULL: they are refused */
};

/* Draws a key pair into SECRET_PATH (0600) and PUBLIC_PATH (0644). Neither may exist: MU_EEXIST. 0, MU_EIO.
 */
int auth_keygen(const char *secret_path, const char *public_path, struct mu_err *err);
/* Reads a secret key. One sentence in ERR names the file and the cure when others can read it (MU_EPERM), it
 * is missing (MU_ENOENT), or it is no key (MU_ESYNTAX). RET_PUBLIC may be NULL. */
int auth_load_secret(const char *path, uint8_t ret_secret[64], uint8_t ret_public[32], struct mu_err *err);
/* The same for a public key, which anyone may read but only its owner or root may write. */
int auth_load_public(const char *path, uint8_t ret_public[32], struct mu_err *err);
/* 64 hex digits and NUL, and back (0 or MU_ESYNTAX). */
void auth_public_print(const uint8_t key[32], char ret[65]);
int auth_public_parse(const char *text, uint8_t ret[32]);

/* The cluster's word on the chain value CHAIN of its log at POS, for those who check it without the cluster.
 * Pure. */
enum { AUTH_SIGN_BYTES = 64 };
void auth_chain_sign(const uint8_t secret[64], uint64_t pos, const struct mu_hash *chain,
		     uint8_t ret[AUTH_SIGN_BYTES]);
bool auth_chain_check(const uint8_t public[32], uint64_t pos, const struct mu_hash *chain,
		      const uint8_t signature[AUTH_SIGN_BYTES]);

/* ---- making requests ---- */
struct auth_bearer {
	const char *token;
	const char *as_user; /* the user for whom the token's owner acts, or NULL */
};
/* Whether TOKEN has the form of a signed JSON Web Token. */
bool auth_token_is_well_formed(const char *token);
/* 0, or MU_EAUTH with the size and a remedy if TOKEN is longer than AUTH_TOKEN_MAX. */
int auth_token_check_size(const char *token, struct mu_err *err);
/* 0, or MU_EAUTH with a remedy if no controller could accept BEARER. */
int auth_bearer_check(const struct auth_bearer *bearer, struct mu_err *err);

/* Who sends a request: at most one of these. With none, it is the user of the process. Pointers are borrowed. */
struct auth_sender {
	const char *node;
	const struct auth_bearer *bearer;
	const struct auth_join_token *join;
};

/* Appends the envelope of a request to OUT. CHANNEL is NULL on a Unix socket, where only the user of the process may send;
 * else its server must have been checked. 0, or MU_EAUTH if MUNGE fails or the token is malformed. */
int auth_request_pack(const struct auth_sender *sender, const struct tls_channel *channel, struct mu_view body,
		      struct mu_buf *out, struct mu_err *err);
/* RET_BODY lies in BYTES. 0, MU_EPROTO or MU_EVERSION. */
int auth_reply_unpack(struct mu_view bytes, struct mu_view *ret_body, struct mu_err *err);

/* ---- verifying requests (controllers) ---- */

/* What decides whether a token has been revoked. */
struct auth_token_stamp {
	uint32_t uid; /* of its own user; the controller sets it once it has looked the name up */
	int64_t issued_sec;
	bool has_revoked_usec; /* Muster has issued it */
	int64_t revoked_usec;  /* of its user's AccessRow at that time */
};

struct auth_who {
	bool is_node;
	char node[AUTH_NODE_MAX + 1]; /* claimed, and proven by NODE_KEY */
	uint8_t node_key[32];	      /* its enrolled key when the request arrived */
	uint32_t uid, gid;	      /* of a user; 0 for a node */
	/* Names that came with a token, in the arena, or NULL. If one is set, UID is not final: the controller must
	 * look them up, and check that the token's user may act as AS_USER. */
	const char *token_user, *as_user;
	bool unprivileged; /* the token's issuer may not vouch for root, SlurmUser or a system account */
	bool is_login_link; /* the token is good only for getting another */
	struct auth_token_stamp stamp;
	struct mu_hash join_token; /* identifies it */
	enum mu_credential credential;
	char host[64];		      /* address without port; "localhost" on the Unix socket */
	bool is_encrypted;	      /* the reply will be */
	struct previous_sender previous;
};
/* Gives the enrolled public key of NODE; MU_ENOENT when it is not enrolled. Any thread. */
typedef int (*auth_node_key)(void *arg, const char *node, uint8_t ret_public[32]);

/* What a server checks one request with. */
struct auth_verifier {
	const struct auth_keys *keys; /* NULL: tokens of both kinds are refused */
	int64_t now_usec;
	auth_node_key node_key; /* NULL: no node is known */
	void *arg;
	struct mu_arena *arena; /* for the names in auth_who */
};

/* Nobody (uid -1, no credential), at the address of PEER. */
struct auth_who auth_who_unknown(const struct wire_peer *peer);
/* Says who sent the envelope BYTES, in which RET_BODY lies. On failure RET_WHO is unknown. 0; MU_EPROTO (malformed),
 * MU_EVERSION, MU_EAUTH (not proven: the sentence says why). */
int auth_verify(const struct auth_verifier *verifier, struct mu_view bytes, const struct wire_peer *peer,
		struct auth_who *ret_who, struct mu_view *ret_body, struct mu_err *err);
/* Appends the envelope of a reply to OUT. */
void auth_reply_pack(struct mu_view body, struct mu_buf *out);

/* Path of the MUNGE daemon's socket (copied; NULL: the library's default). Before the first use. */
void auth_munge_socket(const char *path);
/* The same from the configuration's AuthInfo, "socket=PATH,ttl=SECONDS"; NULL or no such word: the defaults. */
void auth_munge_info(const char *info);
/* Has munged encode a credential and decode it again. 0, or MU_EAUTH with the daemon's reason. */
int auth_munge_check(struct mu_err *err);

/* ---- name service ---- */
struct auth_user {
	char user[AUTH_NAME_BYTES];
	uint32_t gid;
};
/* Asks the host's name service and blocks, so it is for start-up; daemons use log/auth/user_cache.h afterwards. 0,
 * MU_EUSER (no such uid), MU_EIO. */
int auth_user_lookup(uint32_t uid, struct auth_user *ret, struct mu_err *err);

#endif
