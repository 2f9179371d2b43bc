/* log/ctld/policy/upgrade.h: the leader raises the cluster's feature version after an upgrade. Core thread only.
 *
 * The leader logs the version that each voter offers, and raises the cluster's once all offer this release's, as etcd
 * does. A voter that is down counts with what it last offered. Spare controllers and history servers apply the log
 * too, so one of the previous release holds the version back while it is up. Agents and commands never do.
 *
 * Admission, the scheduling cycle and the orders assume at least MU_PREVIOUS_LEVEL. So with older data a controller is
 * unavailable, and a new leader raises the version to that one before it does anything else. */
#ifndef LOG_CTLD_POLICY_UPGRADE_H
#define LOG_CTLD_POLICY_UPGRADE_H

#include "log/ctld/runtime/ctld.h"

/* For a leader whose first entry is committed. True if the data is too old to serve; ctl.on.elected is then called
 * again when the version has risen. */
bool ctl_upgrade_delays_leader(struct ctl *c);

/* The versions, and what holds the cluster's back, in ARENA. For a leader that is ready. */
Mu__Adoption *ctl_upgrade_status(struct ctl *c, struct mu_arena *arena);

/* Raises the version when that is due, and updates the health conditions. */
void ctl_upgrade_housekeeping(struct ctl *c);

#endif
