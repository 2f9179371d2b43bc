/* log/ctld/policy/remote_admin.h: what root and SlurmUser may do to a controller's host from elsewhere.
 *
 * Root on any node can present a credential of either, so such a request must not choose a program that a
 * controller runs or a file that it writes: either would give away the cluster key. The authority for those is the
 * controller's Unix socket and its own configuration file, as that is on disk now. The controller that receives the
 * request decides. SlurmctldParameters=trust_remote_admins in that file lifts the restriction. */
#ifndef LOG_CTLD_POLICY_REMOTE_ADMIN_H
#define LOG_CTLD_POLICY_REMOTE_ADMIN_H

#include "log/ctld/runtime/req.h"

/* Gets the verdict on the core thread. REFUSAL is NULL if the request may go on. */
typedef void ctl_remote_admin_fn(struct ctl *c, struct ctl_req *req, const char *refusal);

/* False if REQ needs no check. Otherwise DONE is called later. Any thread. */
bool ctl_remote_admin_check(struct ctl *c, struct ctl_req *req, ctl_remote_admin_fn *done);

#endif
