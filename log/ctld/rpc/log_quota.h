/* log/ctld/rpc/log_quota.h: what the leader keeps out of the log because space is short: in the query database's queue, on
 * the disk, or in a user's daily quota. Core thread only. */
#ifndef LOG_CTLD_RPC_LOG_QUOTA_H
#define LOG_CTLD_RPC_LOG_QUOTA_H

#include "log/ctld/runtime/ctld.h"

/* True if there is space for REQ. Otherwise it has refused and freed REQ. */
bool ctl_log_quota_admit(struct ctl *c, struct ctl_req *req);

/* Counts a node's report of STEPS for their job's user. A report is never refused, but without space the names and command
 * lines in it are shortened. */
void ctl_log_quota_count_steps(struct ctl *c, Mu__StepsReported *steps);

#endif
