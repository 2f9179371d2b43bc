/* sched/node/contact.h: where a node's agent listens. */
#ifndef SCHED_NODE_CONTACT_H
#define SCHED_NODE_CONTACT_H

#include "sched/record/state.h"

/* Borrows from ROW. Without an address, the node is reached by its name. */
static inline Mu__NodeAddr sch__node_contact(const Mu__NodeRow *row)
{
	Mu__NodeAddr contact = MU__NODE_ADDR__INIT;

	contact.node = row->name;
	contact.addr = !row->addr && row->conf ? row->conf->addr : row->addr;
	SCH_SET(&contact, port, !row->port && row->conf ? row->conf->port : row->port);
	return contact;
}

#endif
