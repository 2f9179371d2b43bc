/* sched/select/reserved_use.h: what a reservation of cores and GPUs takes of one node on the timeline. */
#ifndef SCHED_SELECT_RESERVED_USE_H
#define SCHED_SELECT_RESERVED_USE_H

#include "sched/state/resv.h"

/* UNITS of N as amounts, with their lists in ARENA. */
struct sch_use sch__reserved_use(const struct sch_node *n, const struct sch_resv_units *units,
				 struct mu_arena *arena);

/* If JOB runs in RESV, moves those of UNUSED to HELD that the timeline already counts for JOB on N, and returns true. */
bool sch__take_held_units(const struct sch_resv *resv, const struct sch_job *job, const struct sch_node *n,
			  struct sch_resv_units *unused, struct sch_resv_units *held);

#endif
