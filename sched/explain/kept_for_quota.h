/* sched/explain/kept_for_quota.h: the places that jobs keep while they are about to become eligible. */
#ifndef SCHED_EXPLAIN_KEPT_FOR_QUOTA_H
#define SCHED_EXPLAIN_KEPT_FOR_QUOTA_H

#include "sched/backfill/cycle.h"

/* The struct sch_plan that JOB has to respect in PART, in ARENA; see sched/backfill/kept_places.h. */
struct sch_list sch__places_kept_from(const struct sch_state *st, const struct sch_job *job,
				      const struct sch_part *part, struct mu_arena *arena);
/* Adds the nodes of one of them to NODES. */
void sch__kept_place_nodes(const struct sch_plan *place, struct mu_bits *nodes);

#endif
