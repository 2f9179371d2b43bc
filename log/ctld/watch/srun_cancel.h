/* log/ctld/watch/srun_cancel.h: keeps an srun of release 0.4.0 or earlier from cancelling a job that has finished.
 *
 * Such an srun cancels its job if it cannot release the allocation, which is so after a restart of the agent. The
 * agent ends the job with the result of its step (exec/agent/absent_holder.h). An older agent does not, so the leader
 * postpones the cancellation until the agent has had time for that. It keeps the cancellation only in memory.
 * Core thread only. */
#ifndef LOG_CTLD_WATCH_SRUN_CANCEL_H
#define LOG_CTLD_WATCH_SRUN_CANCEL_H

#include "log/ctld/runtime/ctld.h"

/* On the leader. If REQ, a request to signal jobs, is such a cancellation, answers it and returns true. */
bool ctl_srun_cancel_postpone(struct ctl *c, struct ctl_req *req);
void ctl_srun_cancel_housekeeping(struct ctl *c);

#endif
