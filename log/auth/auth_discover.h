/* log/auth/auth_discover.h: how a client comes to trust the key that a server has shown in its TLS handshake.
 *
 * Normally that is the key in cluster.pub. Otherwise the client sends an Envelope with about_key, before any request:
 *
 *   after a key rotation   The reply has the server's records of rotations (auth_rotation.h).
 *   without cluster.pub    The request has a MUNGE credential, and so has the reply. Both are bound to the connection. The
 *                          client accepts the server's key only if root or SlurmUser made the second. That credential could
 *                          be of value to other services that use MUNGE, so only the uid that asked can decode it.
 *                          A refusal has a cause, and a text as its body.
 *
 * An agent whose MUNGE credentials the controller rejects can prove nothing. It says so in a note: an Envelope with its
 * node and a cause, which gets no answer of any meaning.
 *
 * All functions block (MUNGE, the name service, the network) and may be called from any thread. */
#ifndef LOG_AUTH_DISCOVER_H
#define LOG_AUTH_DISCOVER_H

#include <stdbool.h>
#include <stdint.h>

#include "log/auth/auth.h"
#include "log/net/wire.h"

/* Checks that the server of LINK, which has TLS, holds the key TRUSTED or a successor of it. 0; MU_EAUTH if it has another;
 * MU_EBUSY if it cannot tell yet; or an error of the exchange. */
int auth_discover_check_server(struct dialog_link *link, const uint8_t trusted[32], struct mu_err *err);

/* Gets the key of the server of LINK, which has TLS, and the uid for which MUNGE vouches there. 0; MU_EAUTH if MUNGE fails
 * on either side; MU_EVERSION if the server does not answer the question; or an error of the exchange. */
int auth_discover_server(struct dialog_link *link, uint8_t ret_public[32], uint32_t *ret_uid,
			 struct mu_err *err);

/* Tells the server of LINK why MUNGE rejects NODE. CAUSE is MU_CAUSE_MUNGE_KEY or MU_CAUSE_MUNGE_TIME. */
int auth_discover_send_note(struct dialog_link *link, const char *node, enum mu_cause cause,
			    struct mu_err *err);

/* Reads KEY_DIR/cluster.pub into KEYS, or sets KEYS->has_public to false if there is no such file. A file or
 * directory that exists but cannot be read is an error, never a reason to go on without it. */
int auth_discover_local(const char *key_dir, struct auth_keys *keys, struct mu_err *err);

/* ---- servers ---- */

/* If REQUEST is about the key, appends the reply or refusal to OUT and returns true. Without MAY_TELL_ROTATIONS, a client
 * that has an earlier key is told to try again. */
bool auth_discover_answer(const struct auth_keys *keys, bool may_tell_rotations, struct mu_view request,
			  const struct wire_peer *peer, struct mu_buf *out);

/* The cause if REQUEST is a note, else MU_CAUSE_NONE. Anybody can send one, so it is a mere claim. Does not block. */
enum mu_cause auth_discover_read_note(struct mu_view request, char ret_node[AUTH_NODE_MAX + 1]);

#endif
