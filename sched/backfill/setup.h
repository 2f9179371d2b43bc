/* sched/backfill/setup.h: creates and frees the context of a slice, with all its parts. */
#ifndef SCHED_BACKFILL_SETUP_H
#define SCHED_BACKFILL_SETUP_H

#include "sched/backfill/cycle.h"

void sch__cycle_open(struct sch_cycle *c, const struct sch_state *st, uint32_t budget,
		     struct mu_arena *arena);
void sch__cycle_close(struct sch_cycle *c);

#endif
