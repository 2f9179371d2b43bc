/* sched/service_status.h: whether the cluster has a node for new jobs, and if not, why. */
#ifndef SCHED_SERVICE_STATUS_H
#define SCHED_SERVICE_STATUS_H

#include "sched/sched.h"

/* Each node is counted under the first cause that applies. */
enum sch_unusable {
	SCH_UNUSABLE_UNREGISTERED,
	SCH_UNUSABLE_SILENT,
	SCH_UNUSABLE_INVALID,
	SCH_UNUSABLE_DOWN,
	SCH_UNUSABLE_DRAINED,
	SCH_UNUSABLE_NO_PARTITION, /* it works, but is in no partition that is up */
	SCH_UNUSABLE_NOT_READY,	   /* it waits for a reboot, a health check or its GPUs */
	SCH_UNUSABLE_CAUSES
};

/* Whether a partition that is up has a node that takes jobs. A node that is busy or that power saving has turned off
 * does. If there is none, RET_COUNT gets the number of nodes for each cause. Visits every node at worst. */
bool sch_has_usable_node(const struct sch_state *st, uint32_t ret_count[SCH_UNUSABLE_CAUSES]);

#endif
