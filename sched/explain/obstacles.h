/* sched/explain/obstacles.h: everything that keeps a pending job from starting now. */
#ifndef SCHED_EXPLAIN_OBSTACLES_H
#define SCHED_EXPLAIN_OBSTACLES_H

#include "proto/schema/why.pb-c.h"
#include "sched/record/state.h"

/* Fills RET's obstacle and never, for all components and partitions of J. The scheduler stops at the first obstacle
 * and records it as the job's reason; this looks for all of them. Memory is ARENA's. Subtracts its work from
 * *STEPS_LEFT. TASK is as for sch_explain_wait. */
void sch__obstacles(const struct sch_state *st, const struct sch_job *j, const uint32_t *task,
		    int64_t *steps_left, struct mu_arena *arena, Mu__WaitRow *ret);

/* The obstacles of nodes and licenses that J, which is not heterogeneous, has in PART if it gets only NODES. Returns
 * their number, which is 0 if those nodes can never run it. */
size_t sch__obstacles_within(const struct sch_state *st, const struct sch_job *j, const struct sch_part *part,
			     const struct mu_bits *nodes, int64_t *steps_left, struct mu_arena *arena,
			     Mu__Obstacle ***ret);

#endif
