/* log/ctld/rpc/log_quota.h: what the leader keeps out of the log because space is short: in the query database's queue, on
 * the disk, or in a user's quotas. Core thread only. */
#ifndef LOG_CTLD_RPC_LOG_QUOTA_H
#define LOG_CTLD_RPC_LOG_QUOTA_H

#include "log/ctld/runtime/ctld.h"

/* True if there is space for REQ. Otherwise it has refused and freed REQ. */
bool ctl_log_quota_admit(struct ctl *c, struct ctl_req *req);

/* Counts the STEPS that a node reports for their job's user. A report is never refused, but without space their names and
 * command lines are shortened. */
void ctl_log_quota_count_steps(struct ctl *c, uint32_t job_id, Mu__StepRow **steps, size_t count);

#endif
