/* log/ctld/policy/level_hold.h: SlurmctldParameters=hold_feature_version.
 *
 * A controller holds the feature version if the word is in the active configuration or in its own file, which it
 * reads at start and after each reconfiguration. It then offers the version of the previous release instead of the
 * latest that it supports, or the cluster's if that has risen already. Core thread only. */
#ifndef LOG_CTLD_POLICY_LEVEL_HOLD_H
#define LOG_CTLD_POLICY_LEVEL_HOLD_H

#include "log/ctld/runtime/ctld.h"

/* After each entry. */
void ctl_level_hold_committed(const struct ctl *c);

/* Updates ctl.level_offered and the health condition. Call it before anything that reads the former. */
void ctl_level_hold_housekeeping(struct ctl *c);

#endif
