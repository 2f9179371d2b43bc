/* sched/node/freeze.h: the controllers' side of proto/value/freeze_rule.h. It marks the silent nodes whose runs must be
 * frozen, so that their jobs can run again: see sch__waits_for_node.
 *
 * Only nodes whose agent has a watchdog take part. The rule's clock is ClusterRow.listened_usec. It advances with the
 * summaries of heartbeats, and by little more than a heartbeat each, so that pauses and clock steps do not count. */
#ifndef SCHED_NODE_FREEZE_H
#define SCHED_NODE_FREEZE_H

#include "sched/record/state.h"

/* N has registered with the inventory SAID. */
void sch__freeze_registered(struct sch_ev *ev, struct sch_node *n, const Mu__NodeRow *said);

/* Applies the summary in EV. Call it before the cluster's row has the summary's time. Visits every node. */
void sch__freeze_follow_summary(struct sch_ev *ev);

/* Marks the nodes that are frozen by now. It visits every node, and again for each time at which some fell silent. */
void sch__freeze_review(struct sch_ev *ev);

#endif
