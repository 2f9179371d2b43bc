/* sched/node/power_request.h: what operators ask of a node's power: the states POWER_UP, POWER_DOWN,
 * POWER_DOWN_ASAP, POWER_DOWN_FORCE, REBOOT and CANCEL_REBOOT of a NodeUpdate, and its NodeAddr. */
#ifndef SCHED_NODE_POWER_REQUEST_H
#define SCHED_NODE_POWER_REQUEST_H

#include "sched/node/transition.h"

bool sch__is_power_request(const Mu__NodeUpdate *u);

/* Checks the event's request and applies it. On success the verdict's text names the nodes that a REBOOT
 * left out. If the request exceeds the entry's budget, this changes nothing and sets *RET_DEFERRED. */
int sch__power_request(struct sch_ev *ev, const struct sch_node_effects *effects, bool *ret_deferred);
/* A slice of a request that was deferred; true after the last. It counts ROW->left down for each node of the cluster. */
bool sch__power_request_slice(struct sch_ev *ev, const struct sch_node_effects *effects, Mu__WorkRow *row);

/* The work of taking N out of service, which ends its jobs. */
uint64_t sch__node_down_cost(const struct sch_node *n);

/* Called before N is given the STATE of any other NodeUpdate. */
void sch__power_state_set(struct sch_ev *ev, struct sch_node *n, const char *state);

/* NodeAddr and NodeHostname of U, for its node number INDEX. */
int sch__node_address_check(const Mu__NodeUpdate *u, struct mu_err *err);
void sch__node_address_update(struct sch_node *n, const Mu__NodeUpdate *u, size_t index);

/* After a registration has stored the address that the node gave itself. */
void sch__node_address_registered(struct sch_ev *ev, struct sch_node *n);

#endif
