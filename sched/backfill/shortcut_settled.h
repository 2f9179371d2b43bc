/* sched/backfill/shortcut_settled.h: a cycle that visits only the new jobs.
 *
 * A cycle is *settled* if only new jobs have come since the last one. It takes what it needs of the other jobs from their
 * rows. As soon as a new job takes something from another, c->settled is cleared, and the rest is an ordinary cycle. */
#ifndef SCHED_BACKFILL_SHORTCUT_SETTLED_H
#define SCHED_BACKFILL_SHORTCUT_SETTLED_H

#include "sched/backfill/cycle.h"

struct sch_new_jobs {
	size_t left;		/* to be visited, once for each of their queues */
	bool retries;		/* the cycle also visits the jobs that lack a plan and might get one now */
	bool may_change_quotas; /* one of them may come within a quota or share */
};

/* Sets c->settled. Call this once for each slice, after the expiries. */
struct sch_new_jobs sch__find_new_jobs(struct sch_cycle *c);
/* Whether JOB, the head of Q, needs no visit. Call this once for each job. */
bool sch__is_unchanged(struct sch_cycle *c, struct sch_new_jobs *new_jobs, struct sch_queue *q,
		       const struct sch_job *job);
/* Deep in Q, moves its head to the next new or planned job. */
void sch__skip_unchanged(struct sch_cycle *c, struct sch_queue *q);

#endif
