/* sched/site_facts.h: what a cluster has, as far as that decides which changes of a release concern it. Pure. */
#ifndef SCHED_SITE_FACTS_H
#define SCHED_SITE_FACTS_H

#include "sched/sched.h"

/* Whether anyone is an operator or a coordinator. Visits every user and account. */
bool sch_has_delegated_rights(const struct sch_state *st);

uint32_t sch_node_count(const struct sch_state *st);

/* The name, state and registration of a node. The row is borrowed until the next event. */
const Mu__NodeRow *sch_node_at(const struct sch_state *st, uint32_t index);

#endif
