/* sched/state/demand.h: interface of demand.c. */
#ifndef SCHED_STATE_DEMAND_H
#define SCHED_STATE_DEMAND_H

#include "sched/record/state.h"

/* The members of struct sch_resolved. SHOWN is REQUESTED with the memory of a whole node, if no default applies. */
enum sch_demand_of { SCH_DEMAND_REQUESTED, SCH_DEMAND_GRANTED, SCH_DEMAND_SHOWN };

/* What the pending J requests in P, and the least that it would get there. */
void sch__demand_requested(const struct sch_state *st, const struct sch_job *j, const struct sch_part *p,
			   struct sch_demand *ret);
void sch__demand_waiting(const struct sch_state *st, const struct sch_job *j, const struct sch_part *p,
			 struct sch_demand *ret);
void sch__demand_rows(const struct sch_state *st, const struct sch_job *j, const struct sch_part *p,
		      Mu__AllocNode *const *rows, size_t count, struct sch_demand *ret);
void sch__demand_allocs(const struct sch_state *st, const struct sch_job *j, const struct sch_part *p,
			const struct sch_alloc *a, uint32_t count, struct sch_demand *ret);
void sch__demand_running(const struct sch_state *st, const struct sch_job *j, struct sch_demand *ret);

/* Between these two calls, in which the state must not change, sch__demand_waiting remembers its latest answers. */
void sch__demand_cache_open(const struct sch_state *st, struct mu_arena *arena);
void sch__demand_cache_close(const struct sch_state *st);

/* Gives numbers to the devices of the running J, limited or not: a limit may come while they are held. */
void sch__demand_know(struct sch_state *st, const struct sch_job *j);
/* Of a job that is not in State yet, in its first partition. */
void sch__demand_spec(const struct sch_state *st, const Mu__JobSpec *spec, const struct sch_want *w,
		      enum sch_demand_of of, struct sch_demand *ret);

#endif
