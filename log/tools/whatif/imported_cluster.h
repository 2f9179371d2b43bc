/* The simulated cluster on which imported jobs are run again. */
#ifndef LOG_TOOLS_WHATIF_IMPORTED_CLUSTER_H
#define LOG_TOOLS_WHATIF_IMPORTED_CLUSTER_H

#include "log/tools/whatif/imported_workload.h"

/* An idle cluster at FROM_USEC with the configuration of PRESENT after CHANGE, the accounts and QOS of PRESENT, and the
 * fair-share usage of the jobs in V that had ended by then.
 *
 * Adapts W's jobs to it: they lose a partition or QOS that no longer exists, and removed associations are created
 * again. *RET_ADAPTED counts those jobs. The caller frees *RET, also after a failure. */
int imported_cluster_new(struct view *v, const struct sch_state *present,
			 const struct sch_whatif_change *change, int64_t from_usec,
			 struct imported_workload *w, struct sch_sim **ret, uint32_t *ret_adapted,
			 struct mu_err *err);

#endif
