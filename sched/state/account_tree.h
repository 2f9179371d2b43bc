/* sched/state/account_tree.h: the tree of associations and what is derived along it: sorted children, inherited
 * priorities, compiled limits, and the tallies of accounts, which are the sums of their children's. */
#ifndef SCHED_STATE_ACCOUNT_TREE_H
#define SCHED_STATE_ACCOUNT_TREE_H

#include "sched/record/state.h"

/* Builds all of it from the rows, before any job is counted. Every association must hang below the root. */
void sch__accounts_tree(struct sch_state *st);

/* A is new or its row has changed: puts it below the parent that the row names, which must exist. The cost is the
 * depth of the tree, plus the subtree if the priority changes, plus the nodes of its jobs if it moves. */
void sch__assoc_follow_row(struct sch_state *st, struct sch_assoc *a);

/* Takes A, which has no children, out of the tree if it is there. */
void sch__assoc_leave(struct sch_state *st, struct sch_assoc *a);

/* A's user has a new name, which gives A another place among its siblings. */
void sch__assoc_rename_user(struct sch_state *st, struct sch_assoc *a, const char *name);

/* The association after A within the subtree of TOP, parents before their children; NULL at the end. */
struct sch_assoc *sch__assoc_next(const struct sch_assoc *a, const struct sch_assoc *top);

#endif
