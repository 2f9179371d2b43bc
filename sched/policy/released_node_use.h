/* sched/policy/released_node_use.h: over how many nodes an account has spread, for released_victims.h. Frozen.
 *
 * An account without others below it has a *spare node* if its other nodes still have as much as its quota. A job *blocks* the same
 * part of a node's GPUs as it holds of the node's CPUs, or of its memory. Jobs that are leaving do not count. */
#ifndef SCHED_POLICY_RELEASED_NODE_USE_H
#define SCHED_POLICY_RELEASED_NODE_USE_H

#include "sched/policy/quota_ledger.h"

/* Whether the leaf of the running job with LOAD could do without the job's first node. With IN_STATE, the jobs that have left
 * by sch__leave_nodes still count. */
bool sch__has_spare_node(struct sch_ledger *ledger, const struct sch_quota_load *load, bool in_state);
/* For all components of the running job with LOAD. */
void sch__leave_nodes(struct sch_ledger *ledger, const struct sch_quota_load *load);
/* Whether the jobs of the leaf HOLDER block more than the nodes of NODE_GPUS that its quota of GPUs fills. */
bool sch__blocks_too_much(struct sch_ledger *ledger, const struct sch_quota_holder *holder,
			  uint32_t node_gpus);

/* The leaf under which the running job with LOAD counts, also if it holds nothing with a quota. May be NULL. */
static inline const struct sch_quota_holder *sch__load_holder(const struct sch_quota_load *load)
{
	return load->leaf ? load->leaf : load->home;
}

#endif
