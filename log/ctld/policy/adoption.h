/* log/ctld/policy/adoption.h: the step with which an upgraded cluster takes on the behavior of this release.
 *
 * The cluster's feature version is the one fact that says which release it has adopted. Installing a release never
 * raises it. An administrator's request does, and applies the unchanged configuration file again, so that the settings
 * which the old release could not store begin to act. Core thread only. */
#ifndef LOG_CTLD_POLICY_ADOPTION_H
#define LOG_CTLD_POLICY_ADOPTION_H

#include "log/ctld/runtime/ctld.h"

/* What adoption with CONFIG would change, and what prevents it, in ARENA. WITHOUT_YAML is as in ReconfigureAsk.
 * For the leader. Visits every node and user. */
Mu__Adoption *ctl_adoption_plan(struct ctl *c, const Mu__Config *config, const Mu__Config *without_yaml,
				struct mu_arena *arena);

/* Adds the events that raise the feature version to the entry being gathered. The plan must have no obstacle.
 * Returns false if the cluster has adopted this release already. */
bool ctl_adoption_raise(struct ctl *c);

/* On the leader, logs the feature version that each voter supports, and reports whether an adoption is due. */
void ctl_adoption_housekeeping(struct ctl *c);

#endif
