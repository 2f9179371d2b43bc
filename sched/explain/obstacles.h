/* sched/explain/obstacles.h: everything that keeps a pending job from starting now. */
#ifndef SCHED_EXPLAIN_OBSTACLES_H
#define SCHED_EXPLAIN_OBSTACLES_H

#include "proto/schema/why.pb-c.h"
#include "sched/record/state.h"

/* Fills RET's obstacle and never, for all components and partitions of J. The scheduler stops at the first obstacle
 * and records it as the job's reason; this looks for all of them. Memory is ARENA's. Subtracts its work from
 * *STEPS_LEFT. */
void sch__obstacles(const struct sch_state *st, const struct sch_job *j, int64_t *steps_left,
		    struct mu_arena *arena, Mu__WaitRow *ret);

#endif
