/* log/ctld/policy/adoption.h: the step with which an upgraded cluster takes on the behavior of this release.
 *
 * The cluster's feature version is the one fact that says which release it has adopted. Installing a release never
 * raises it; an administrator's request does. Core thread only. */
#ifndef LOG_CTLD_POLICY_ADOPTION_H
#define LOG_CTLD_POLICY_ADOPTION_H

#include "log/ctld/runtime/ctld.h"
#include "log/ctld/runtime/req.h"
#include "proto/schema/version.h"

#define CTL_ADOPTION_ACT "adopt release " MU_VERSION /* in the audit trail */

/* What adoption would change, and what prevents it, in ARENA. FILE is the administrator's configuration file. It is not
 * applied, but may have settings that the old release did not store. For the leader. Visits every node and user. */
Mu__Adoption *ctl_adoption_plan(struct ctl *c, const Mu__Config *file, struct mu_arena *arena);

/* Adds the events that raise the feature version to the entry being gathered, as a part of REQ. The plan must have no
 * obstacle. */
void ctl_adoption_raise(struct ctl *c, struct ctl_req *req);

/* On the leader, logs the feature version that each voter supports, and reports whether an adoption is due. */
void ctl_adoption_housekeeping(struct ctl *c);

#endif
