/* sched/explain/obstacles.h: everything that keeps a pending job from starting now. */
#ifndef SCHED_EXPLAIN_OBSTACLES_H
#define SCHED_EXPLAIN_OBSTACLES_H

#include "sched/explain/obstacle_list.h"

/* Fills RET's obstacles, idle nodes and never, for all components and partitions of J. The scheduler stops at the first
 * obstacle and records it as the job's reason; this goes on with its other tests. The rest is as for sch_explain_wait. */
void sch__obstacles(const struct sch_state *st, const struct sch_job *j,
		    const struct sch_wait_question *question, int64_t *steps_left, struct mu_arena *arena,
		    Mu__WaitRow *ret);

#endif
