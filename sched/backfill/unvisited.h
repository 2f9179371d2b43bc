/* sched/backfill/unvisited.h: pending reasons for the jobs that a cycle does not visit, because their partition is closed
 * or a job ahead of them has stopped it. */
#ifndef SCHED_BACKFILL_UNVISITED_H
#define SCHED_BACKFILL_UNVISITED_H

#include "sched/backfill/cycle.h"

/* Call this before the walk: a plan in a closed partition keeps nothing from other jobs. */
void sch__drop_closed_plans(struct sch_cycle *c);
/* Call this after the walk. False if the slice has ended first. */
bool sch__explain_unvisited(struct sch_cycle *c);

#endif
