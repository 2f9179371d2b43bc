/* sched/apply/evolve_cluster.h: changing the definition or the inventory of one node. */
#ifndef SCHED_APPLY_EVOLVE_CLUSTER_H
#define SCHED_APPLY_EVOLVE_CLUSTER_H

#include "sched/record/state.h"

/* Checks the bounds of the hardware in CONF: 0, MU_ELIMIT or MU_EGRES. */
int sch__node_check_hardware(uint32_t level, const Mu__NodeConf *conf, struct mu_err *err);

/* Gives N, which has no jobs, a copy of the checked CONF. It joins and leaves partitions according to its new features. */
void sch__node_redefine(struct sch_ev *ev, struct sch_node *n, Mu__NodeConf *conf);

/* Derives the inventory of N again by the rules of the current feature version, unless N has jobs. */
void sch__node_refresh_inventory(struct sch_state *st, struct sch_node *n);

#endif
