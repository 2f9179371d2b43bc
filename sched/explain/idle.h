/* sched/explain/idle.h: why a pending job does not get the nodes of its partitions that run nothing. */
#ifndef SCHED_EXPLAIN_IDLE_H
#define SCHED_EXPLAIN_IDLE_H

#include "sched/explain/describe.h"

/* Fills RET's idle and options. RET has the obstacles of J already. Each idle node counts once in each partition. */
void sch__describe_idle(const struct sch_state *st, const struct sch_job *j, struct mu_arena *arena,
			Mu__WaitRow *ret);

#endif
