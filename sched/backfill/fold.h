/* sched/backfill/fold.h: interface of fold.c. */
#ifndef SCHED_BACKFILL_FOLD_H
#define SCHED_BACKFILL_FOLD_H

#include "sched/select/view.h"

/* The plans of J from FIRST on; with NULL, that it has none. */
Mu__PlanSet *sch__fold_plans(const struct sch_state *st, const struct sch_job *j,
			     const struct sch_plan *first, struct mu_arena *arena);
const char *sch__fold_unavailable(const struct sch_state *st, const struct mu_bits *nodes,
				  const struct mu_bits *required, struct mu_arena *arena);

#endif
