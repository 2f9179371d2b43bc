/* sched/ready_replicas.h: the nodes to which the clients of services are sent. */
#ifndef SCHED_READY_REPLICAS_H
#define SCHED_READY_REPLICAS_H

#include "sched/sched.h"

/* Whether a replica is ready on NODE, so that clients may be sent there. */
bool sch_node_has_ready_replica(const struct sch_state *st, const char *node);
/* Calls VISIT with the node of each such replica. */
void sch_each_ready_replica(const struct sch_state *st, void (*visit)(void *arg, const char *node),
			    void *arg);

#endif
