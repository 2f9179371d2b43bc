/* log/ctld/runtime/key_use.h: a key that has served a cluster bootstraps no other, unless an administrator asks.
 *
 * An empty StateSaveLocation may be a disk that is not mounted yet. So the evidence lies beside the key: the file
 * cluster.used holds the public key from the moment at which a controller has a cluster's state. Where that file cannot
 * be written, nothing can be known, and the key counts as used. The request for a new cluster is a marker in the empty
 * state directory, which is removed once the cluster exists. So it cannot outlast its purpose in a service's options. */
#ifndef LOG_CTLD_RUNTIME_KEY_USE_H
#define LOG_CTLD_RUNTIME_KEY_USE_H

#include "log/ctld/runtime/ctld.h"

/* Writes the marker. Fails if the state directory holds a cluster. 0, MU_EEXIST or MU_EIO. */
int ctl_key_use_request_cluster(const struct ctl *c, struct mu_err *err);

/* Decides whether the controller may start, before it has opened any storage, and opens the record for later. Call it
 * before privileges are dropped. With a used key and no state, it starts only to join a controller that is running; that
 * check blocks for up to a second per listed controller. 0, or MU_EEXIST with the cause and the remedy. */
int ctl_key_use_check(const struct ctl *c, struct mu_err *err);

/* After that check: whether this controller may take part in bootstrapping, and whether that was asked for. */
bool ctl_key_use_may_bootstrap(void);
bool ctl_key_use_on_request(void);

/* Records the use of the key once the cluster exists. Until then, it ends the process if a file system is mounted on
 * the state directory, whose files this process must not touch. Core thread. */
void ctl_key_use_housekeeping(const struct ctl *c);

#endif
