/* log/ctld/metrics/slurm_access.h: who may read Slurm's metrics when they are not public. */
#ifndef LOG_CTLD_METRICS_SLURM_ACCESS_H
#define LOG_CTLD_METRICS_SLURM_ACCESS_H

#include "log/ctld/runtime/ctld.h"

/* Whether TOKEN, which may be NULL, is that of root, SlurmUser or one of the comma-separated USERS. 0; MU_EAUTH for a bad
 * token; MU_EPERM for another user's; any other code if the name service fails. For a valid token it may wait for the name
 * service, so the core thread must not call it. */
int ctl_slurm_access_check(struct ctl *c, const char *token, const char *users, struct mu_err *err);

#endif
