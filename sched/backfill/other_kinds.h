/* sched/backfill/other_kinds.h: a limit or quota that refuses a job on one kind of node may allow it on another, such as a
 * smaller one or one with another type of GPU. */
#ifndef SCHED_BACKFILL_OTHER_KINDS_H
#define SCHED_BACKFILL_OTHER_KINDS_H

#include "sched/backfill/placement.h"

/* For P, for which sch__place has returned SCH_OVER_LIMIT. Returns SCH_FITS with a new placement in P, or else SCH_OVER_LIMIT
 * with P unchanged. A job that goes before the queue tries no other kinds. */
enum sch_outcome sch__place_on_other_kinds(struct sch_cycle *c, const struct sch_scope *scope,
					   struct sch_placement *p);

#endif
