/* log/auth/auth_parts.h: what the files of auth share. Only log/previous/ includes it too. */
#ifndef LOG_AUTH_PARTS_H
#define LOG_AUTH_PARTS_H

#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>

#include "log/auth/auth.h"
#include "proto/base/buf.h"
#include "proto/base/err.h"
#include "proto/base/hash.h"

/* Prepares libsodium once. Any thread. */
void auth__sodium(void);

/* What a MUNGE credential for PURPOSE proves on CHANNEL. */
struct mu_hash auth__channel_mark(const char *purpose, const struct tls_channel *channel);
/* A credential for MARK as text in OUT. 0 or MU_EAUTH. */
int auth__munge_encode(const struct mu_hash *mark, struct mu_buf *out, struct mu_err *err);
/* The same, but only UID can decode it. */
int auth__munge_encode_for(const struct mu_hash *mark, uint32_t uid, struct mu_buf *out, struct mu_err *err);
/* The identity behind CREDENTIAL, which must carry MARK. RET_AGAIN: this host's daemon has decoded it before.
 * 0 or MU_EAUTH. Blocks. */
int auth__munge_decode(struct mu_view credential, const struct mu_hash *mark, uint32_t *ret_uid,
		       uint32_t *ret_gid, bool *ret_again, struct mu_err *err);

/* Makes WHO the node NAME, and gives the key that it has yet to prove. 0, or MU_EAUTH if it is not enrolled. */
int auth__node_key(const struct auth_verifier *verifier, struct mu_view name, struct auth_who *who,
		   uint8_t ret_public[32], struct mu_err *err);

/* Why a client has not got the cluster key from SERVER. */
int auth__report_key_refusal(const char *server, enum mu_cause cause, struct mu_view text, struct mu_err *err);
int auth__report_no_key(const char *server, struct mu_err *err);

/* 0, or MU_EAUTH if this server accepts no tokens. */
int auth__tokens_check_enabled(const struct auth_keys *keys, struct mu_err *err);
/* Sets the user in WHO from BEARER, whose token may be NULL. 0 or MU_EAUTH. */
int auth__token_identify(const struct auth_verifier *verifier, const struct auth_bearer *bearer,
			 struct auth_who *who, struct mu_err *err);
/* Held for reading while the keys of a token checker are used, and for writing while they are replaced. */
extern pthread_rwlock_t auth__token_keys_lock;
/* The HS256 key that is derived from the cluster's secret. */
void auth__token_key(const uint8_t secret[64], struct mu_hash *ret);
#define AUTH__TOKEN_FOREIGN \
	"the token was not issued by this cluster, nor signed with a key in the controller's AuthAltParameters"

#endif
