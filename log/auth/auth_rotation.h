/* log/auth/auth_rotation.h: the succession of a cluster's keys.
 *
 *   record = old public key 32 | new public key 32 | signature by the old key 64 | signature by the new key 64
 *
 * Both sign "muster-rotation-1" and the two keys. The first signature leads a host that trusts the old key to the new
 * one. The second lets a host that trusts the new key verify what the old one signed. Records are public: the file
 * cluster.rotations beside cluster.pub has one on each line, in hexadecimal, oldest first. A new secret never crosses a
 * link that the old one protects.
 *
 * A client that meets an unknown key asks the server for its records (auth_discover.h). From then on the client's whole
 * process trusts only the new key. Any thread. */
#ifndef LOG_AUTH_ROTATION_H
#define LOG_AUTH_ROTATION_H

#include "log/auth/auth.h"

/* Replaces the cluster's key pair in DIR, and records that. If it is interrupted, it can be run again. */
int auth_rotation_rotate(const char *dir, struct mu_err *err);
/* The records in DIR that lead to KEY, in ARENA; none if there is no file. 0, MU_EIO or MU_ESYNTAX. */
int auth_rotation_load(const char *dir, const uint8_t key[32], struct mu_arena *arena, struct mu_view *ret,
		       struct mu_err *err);
int auth_rotation_store(const char *dir, struct mu_view records, struct mu_err *err);

/* The latest successor of KEY that this process has learned, or KEY. RET may be KEY. */
void auth_rotation_current(const uint8_t key[32], uint8_t ret[32]);
/* Learns those of the untrusted RECORDS that continue from the latest successor of KEY. */
void auth_rotation_learn(const uint8_t key[32], struct mu_view records);
/* What is learned from now on also updates DIR, if this process may write there and it has no cluster.secret. */
void auth_rotation_keep_in(const char *dir);
/* Without this call, made before any thread starts, DIR is never written and the code for it need not be linked. */
void auth_rotation_enable_saving(void);

enum auth_signer { AUTH_SIGNER_UNKNOWN, AUTH_SIGNER_CURRENT, AUTH_SIGNER_RETIRED };
/* As auth_chain_check, for the public key in the file KEY_PATH and those that it has replaced. */
enum auth_signer auth_rotation_signer(const char *key_path, uint64_t pos, const struct mu_hash *chain,
				      const uint8_t signature[AUTH_SIGN_BYTES]);
#define AUTH_RETIRED_WARNING "the signature is by a cluster key that has since been rotated"

#endif
