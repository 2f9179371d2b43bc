/* log/ctld/runtime/first_start.h: the cluster key, and the first start of a controller that has none.
 *
 * Only the first SlurmctldHost creates a key, and only if it has no state and no other listed controller is
 * running. It then bootstraps alone, because no other host can have that key. A marker file in the state
 * directory records this until the cluster exists, so a first start that fails halfway can be repeated. */
#ifndef LOG_CTLD_RUNTIME_FIRST_START_H
#define LOG_CTLD_RUNTIME_FIRST_START_H

#include "log/ctld/runtime/ctld.h"

/* Loads the cluster key into C->keys, creating it on a first start. Needs C->self and the state directories.
 * Blocks for up to a second per listed controller. An error says how to restore the key or join the cluster. */
int ctl_first_start_load_key(struct ctl *c, struct mu_err *err);

/* Another listed controller whose port accepts connections, or NULL. Blocks for up to a second for each. */
const Mu__ControllerConf *ctl_first_start_running_peer(const struct ctl *c);

/* Whether this controller created the key and has not finished bootstrapping. */
bool ctl_first_start_pending(const struct ctl *c);

/* Call once the cluster exists. */
void ctl_first_start_finish(const struct ctl *c);

#endif
