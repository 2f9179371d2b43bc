/* sched/explain/order.h: why the scheduler serves one pending job before another. */
#ifndef SCHED_EXPLAIN_ORDER_H
#define SCHED_EXPLAIN_ORDER_H

#include "sched/backfill/cycle.h"

/* A pending job in one of its partitions. */
struct sch_contender {
	const struct sch_job *job;
	const struct sch_part *part;
};

/* Whether a cycle now serves A before B. C is from sch__preview_open. */
bool sch__is_served_first(struct sch_cycle *c, struct sch_contender a, struct sch_contender b);
/* Why FIRST gets resources that SECOND wants. C is from sch__preview_open. The row is in ARENA. */
Mu__QueueOrder *sch__describe_order(struct sch_cycle *c, struct sch_contender first,
				    struct sch_contender second, struct mu_arena *arena);
/* The same by their places in the queue alone, for any C. */
Mu__QueueOrder *sch__describe_queue_order(const struct sch_cycle *c, struct sch_contender first,
					  struct sch_contender second, struct mu_arena *arena);

#endif
