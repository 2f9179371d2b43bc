/* log/auth/auth_discover.h: how a host without cluster.pub learns the cluster's public key through MUNGE.
 *
 * One exchange on the client port of a controller or history server, in place of an envelope:
 *
 *   request  "MUSTKEY1", nonce 32, the client's MUNGE credential over BLAKE2b("muster-key-request-1" || nonce)
 *   reply    "MUSTKEY1", 0, crypto_box_seal(to the nonce: cluster key 32, the server's MUNGE credential over
 *                                           BLAKE2b("muster-key-reply-1" || nonce || cluster key))
 *   refusal  "MUSTKEY1", 1, text
 *
 * The nonce is an X25519 public key drawn for the exchange. The client accepts the key only if MUNGE says that
 * root or SlurmUser made the server's credential. That credential could be of value to other services that use
 * MUNGE, so it is sealed, and only the uid that asked can decode it.
 *
 * An agent whose MUNGE credentials the controller rejects can prove nothing. It says so in a note, which gets no
 * answer of any meaning:
 *
 *   note     "MUSTNOTE" for another key or "MUSTTIME" for a wrong clock, the node's name
 *
 * All functions block (MUNGE, the name service, the network) and may be called from any thread. */
#ifndef LOG_AUTH_DISCOVER_H
#define LOG_AUTH_DISCOVER_H

#include <stdbool.h>
#include <stdint.h>

#include "log/auth/auth.h"
#include "log/net/wire.h"

/* Asks the servers of WIRE, in turn, for the cluster's public key. SLURM_USER is the configuration's SlurmUser
 * (a name or a number; "root" if it sets none), or NULL on a host with no configuration, which trusts root and
 * the local account "slurm". Returns 0; MU_ECONNECT or MU_ETIMEOUT if no server answers within TIMEOUT_MSEC;
 * MU_EVERSION if all that answer are too old; MU_EAUTH if MUNGE fails or the reply comes from another user. */
int auth_discover(struct wire_client *wire, const char *slurm_user, unsigned timeout_msec,
		  uint8_t ret_public[32], struct mu_err *err);

/* Tells a controller why MUNGE rejects NODE, if CAUSE is MU_CAUSE_MUNGE_KEY or MU_CAUSE_MUNGE_TIME.
 * Failures are ignored. */
void auth_discover_send_note(struct wire_client *wire, const char *node, enum mu_cause cause,
			     unsigned timeout_msec);

/* The cause if REQUEST is such a note, else MU_CAUSE_NONE. Anybody can send one, so it is a mere claim. Does not block. */
enum mu_cause auth_discover_read_note(struct mu_view request, char ret_node[AUTH_NODE_MAX + 1]);

/* Reads KEY_DIR/cluster.pub into KEYS, or sets KEYS->has_public to false if there is no such file. A file or
 * directory that exists but cannot be read is an error, never a reason to go on without it. */
int auth_discover_local(const char *key_dir, struct auth_keys *keys, struct mu_err *err);

/* Sets KEYS->cluster_public from KEY_DIR/cluster.pub if that exists, else with auth_discover. Does nothing if
 * KEYS has the key already. Errors as above. */
int auth_discover_key(const char *key_dir, struct wire_client *wire, const char *slurm_user,
		      unsigned timeout_msec, struct auth_keys *keys, struct mu_err *err);

/* Server: if REQUEST is a key request, appends the reply or refusal to OUT and returns true. */
bool auth_discover_answer(const struct auth_keys *keys, struct mu_view request, struct mu_buf *out);

#endif
