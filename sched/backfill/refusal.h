/* sched/backfill/refusal.h: what a cycle answers when it tries to start one pending job now, with its refusal of each node.
 * For readers only. A job that is held or not yet eligible is tried as if it had just entered the queue. */
#ifndef SCHED_BACKFILL_REFUSAL_H
#define SCHED_BACKFILL_REFUSAL_H

#include "sched/backfill/node_refusal.h"

/* Points into itself, and so cannot be copied. */
struct sch_refusal {
	struct sch_observer observer; /* first */
	struct sch_cycle cycle;	      /* at the job's place in the queue; the caller may use it for trials */
	struct sch_placement p;
	enum sch_outcome outcome;
	struct sch_node_refusal *node; /* by rank, for the nodes of the partition */
	int64_t end_usec;	       /* of the job if it started now, with the least time that it accepts */
	struct sch_job released;
};

/* Costs a part of a cycle, and a test of each node. Memory is ARENA's, but RET needs sch__refusal_done. */
void sch__refusal_init(const struct sch_state *st, const struct sch_job *job, const struct sch_part *part,
		       struct mu_arena *arena, struct sch_refusal *ret);
/* What the job would hold if all nodes were idle, on as few as it accepts. False if it would not fit even then. */
bool sch__demand_when_idle(const struct sch_refusal *refusal, struct sch_demand *ret);
void sch__refusal_done(struct sch_refusal *refusal);

#endif
