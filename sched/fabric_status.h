/* sched/fabric_status.h: whether many nodes have lost links together (sched/node/fabric_outage.h). */
#ifndef SCHED_FABRIC_STATUS_H
#define SCHED_FABRIC_STATUS_H

#include "sched/sched.h"

/* The pointers are about one of the nodes, and are valid until the next event. */
struct sch_fabric_status {
	uint32_t nodes;		  /* in any outage */
	uint32_t nodes_of_switch; /* those of them that have its common_switch */
	const Mu__NodeRow *node;
	const Mu__NodeCondition *condition;
};

/* Visits every node once. */
struct sch_fabric_status sch_fabric_status(const struct sch_state *st);

#endif
