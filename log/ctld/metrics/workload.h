/* log/ctld/metrics/workload.h: metrics by partition, account, node and GPU.
 *
 * They are computed from the query database's rows in memory, so the core thread takes no part. The cost is one pass over
 * the jobs that have not ended, and one over the nodes of each partition. */
#ifndef LOG_CTLD_METRICS_WORKLOAD_H
#define LOG_CTLD_METRICS_WORKLOAD_H

#include "query/store/view.h"

/* Which names may appear as labels. */
enum ctl_workload_part { CTL_BY_PARTITION = 1, CTL_BY_ACCOUNT = 2, CTL_BY_NODE = 4, CTL_BY_JOB = 8 };

/* Appends the families of PARTS to OUT. Waits are measured up to NOW_USEC. 0, or the error of a query; OUT is then unchanged. */
int ctl_workload_print(struct view *view, unsigned parts, int64_t now_usec, struct mu_buf *out,
		       struct mu_err *err);

#endif
