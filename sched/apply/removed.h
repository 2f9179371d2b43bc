/* sched/apply/removed.h: what nodes and partitions get back when they return to the configuration.
 *
 * A wrong file must not undo an administrator's work. So for two weeks the configuration's row remembers whether a
 * removed node was drained, down or powered off, with its reason and notes, and the state of a removed partition that
 * was not up. Each function visits the nodes or the remembered ones once, and does nothing below
 * SCH_LEVEL_REMOVED_NODES. */
#ifndef SCHED_APPLY_REMOVED_H
#define SCHED_APPLY_REMOVED_H

#include "sched/record/state.h"

/* Nodes that return with the new configuration; in the event's arena. */
struct sch_returning {
	Mu__NodeRow **node;
	size_t count;
};

/* Call this before CONFIG, with every node spelt out, is applied. Fills in ROW->removed, which borrows from the
 * state and from the event's arena. */
struct sch_returning sch__removed_update(struct sch_ev *ev, const Mu__Config *config, Mu__ConfigRow *row);

/* Call this once the rows of the nodes exist, and before they are ranked. */
void sch__removed_restore(struct sch_ev *ev, struct sch_returning returning);

/* The state that the partition NAME had when it was removed, or NULL. */
const char *sch__removed_partition_state(const struct sch_ev *ev, const char *name);

#endif
