/* sched/node/fabric_outage.h: tells the fault of a switch from that of a node.
 *
 * Two or more nodes with a condition of the fabric are in an outage if they are most of the nodes of a leaf switch or block.
 * The remaining ones are in one if they are a fifth of the cluster, or eight. An outage drains no node.
 * A node leaves it when its condition ends, or a quarter of an hour after the others have recovered. */
#ifndef SCHED_NODE_FABRIC_OUTAGE_H
#define SCHED_NODE_FABRIC_OUTAGE_H

#include "sched/record/state.h"

/* Brings NodeRow.fabric_outage and common_switch up to date. Visits every node twice.
 * False if the entry's budget of work has not sufficed. */
bool sch__fabric_outages_review(struct sch_ev *ev);

/* Call after the conditions of N have changed. HAD_CONDITION: it had one of the fabric before. */
void sch__fabric_outage_follow(struct sch_ev *ev, struct sch_node *n, bool had_condition);

#endif
