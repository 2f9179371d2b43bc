/* sched/node/manager.h: scontrol update ManagedBy=, by which a node passes between Slurm and Muster. */
#ifndef SCHED_NODE_MANAGER_H
#define SCHED_NODE_MANAGER_H

#include "sched/record/state.h"

/* Applies the manager that U names, if any, to N. It lifts no drain, except one that only stood for the manager. */
void sch__manager_update(struct sch_ev *ev, struct sch_node *n, const Mu__NodeUpdate *u);

/* Whether ROW is part of a migration, and has a drain whose reason must outlast the node's silence. */
bool sch__manager_keeps_reason(const Mu__NodeRow *row);

#endif
