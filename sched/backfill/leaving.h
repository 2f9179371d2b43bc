/* sched/backfill/leaving.h: the jobs that are preempted already, and still hold their nodes.
 *
 * They often free more than the job needs for which they go. A search for further victims therefore counts them as gone,
 * at no cost. And a victim that this slice has chosen stays after all if a later one makes room for both jobs. */
#ifndef SCHED_BACKFILL_LEAVING_H
#define SCHED_BACKFILL_LEAVING_H

#include "sched/backfill/victim_list.h"

struct sch_leaving {
	struct sch_list victims; /* struct sch_victim: those of the state, then those of this slice */
	int64_t last_gone_usec;
};

/* Takes them all out of the rooms and the timeline, or puts them back. */
void sch__leaving_lift(struct sch_cycle *c, bool lifted);
/* Adds their nodes to NODES. */
void sch__leaving_nodes(struct sch_cycle *c, struct mu_bits *nodes);
/* When those on NODES will be gone, or AT_LEAST_USEC if that is later. */
int64_t sch__leaving_gone(struct sch_cycle *c, const struct mu_bits *nodes, int64_t at_least_usec);

/* The decision ends V, which is not lifted, with ORDER. */
void sch__leaving_add(struct sch_cycle *c, struct sch_victim *v, Mu__Preempt *order);
/* Takes back the last few preemptions of this slice among the first COUNT victims, if the claims can do without them.
 * For that, the new claims on a victim's nodes may all move. Overwrites c->pick. */
void sch__leaving_spare_needless(struct sch_cycle *c, size_t count);

#endif
