/* sched/apply/node_labels.h: the weights and features of nodes, which a new configuration may change in slices.
 *
 * These labels only steer the choice of nodes, and no job starts until the last slice. All else in a node's line is compared
 * with what its agent registers, so it changes together with the configuration. */
#ifndef SCHED_APPLY_NODE_LABELS_H
#define SCHED_APPLY_NODE_LABELS_H

#include "sched/record/state.h"

bool sch__same_labels(const Mu__NodeConf *a, const Mu__NodeConf *b);
/* Whether A and B are equal in all other fields. Overwrites SCRATCH. */
bool sch__same_but_labels(const Mu__NodeConf *a, const Mu__NodeConf *b, struct mu_buf *scratch);

/* Adds the work of giving every node its labels from the active configuration. */
void sch__labels_defer(struct sch_ev *ev);
/* A slice of that work; true after the last. */
bool sch__labels_slice(struct sch_ev *ev, Mu__WorkRow *row);

#endif
