/* sched/backfill/limit_kinds.h: finds the jobs in a long queue that may be protected at the limits of a starting job.
 *
 * A slice lists the groups of the queue once (sched/state/queue_kinds.h). It opens those that share a limit with a
 * starting job, and keeps one head for each of their kinds. The heads come out in the order of the queue. */
#ifndef SCHED_BACKFILL_LIMIT_KINDS_H
#define SCHED_BACKFILL_LIMIT_KINDS_H

#include "sched/backfill/cycle.h"
#include "sched/state/queue_kinds.h"

struct sch_kind_head {
	const struct sch_job *job;
	struct sch_kind_place place;
};

/* The search takes jobs from Q->unexamined_key on that have been eligible since ELIGIBLE_BY_USEC. */
struct sch_kind_search {
	struct sch_cycle *c;
	struct sch_queue *q;
	int64_t eligible_by_usec;
};

/* Opens the groups that share a limit with NEEDS. False, also for the rest of the slice, if there are so many kinds
 * that a walk of the queue is cheaper. */
bool sch__kinds_open(const struct sch_kind_search *search, const struct sch_limit_needs *needs);
/* Removes and returns the first head, if it is ahead of END_KEY; else NULL. */
struct sch_kind_head *sch__kinds_take(const struct sch_kind_search *search, uint64_t end_key);
/* Puts HEAD back with the next job of its kind from FROM_KEY on, if there is one. */
void sch__kinds_advance(const struct sch_kind_search *search, struct sch_kind_head *head, uint64_t from_key);

#endif
