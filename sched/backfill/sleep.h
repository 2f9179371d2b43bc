/* sched/backfill/sleep.h: which jobs the walk through the queues need not visit.
 *
 * A class of jobs *sleeps* if none of them can start, preempt or get a plan, and their rows have the right pending reason. It wakes
 * when the slice frees something that it may need. Jobs with a plan are visited all the same.
 *
 * A cycle is *settled* if only new jobs have come since the last one, and they change no account's share. Nothing has been freed
 * then, so all other jobs sleep from the start, and the cycle takes what it needs of them from their rows. That ends as soon as a
 * new job takes something from another. */
#ifndef SCHED_BACKFILL_SLEEP_H
#define SCHED_BACKFILL_SLEEP_H

#include "sched/backfill/cycle.h"

/* Sets c->settled, and counts the new jobs. Call this once for each slice, after the expiries. */
void sch__find_new_jobs(struct sch_cycle *c);
/* Whether a new job of a settled cycle may come within a quota or share. */
bool sch__new_jobs_may_go_first(struct sch_cycle *c);
/* True if the rest of a settled cycle has nothing to do. */
bool sch__all_sleep(const struct sch_cycle *c);

/* Passes the head of Q, and maybe its whole class, if that needs no visit. */
bool sch__pass_sleeping(struct sch_cycle *c, struct sch_queue *q);
/* Passes the head of Q after its visit. */
void sch__pass_visited(struct sch_cycle *c, struct sch_queue *q);
/* Call this when the walk has ended, which in a settled cycle may be before the last job. */
void sch__pass_rest_asleep(struct sch_cycle *c);
/* Wakes the classes behind c->at that may need what has been freed since the last call. */
void sch__wake_classes(struct sch_cycle *c);

#endif
