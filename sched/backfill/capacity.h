/* sched/backfill/capacity.h: rules out that a job starts now by comparing it with totals, without looking for nodes.
 *
 * The free resources of a partition are added up once for each size class and time limit, beside the plans that the
 * cycle has passed. The totals are upper bounds, so a job that they rule out would not have started. */
#ifndef SCHED_BACKFILL_CAPACITY_H
#define SCHED_BACKFILL_CAPACITY_H

#include "sched/backfill/cycle.h"

/* False if JOB, which the cycle is visiting, cannot start now on the available nodes of Q outside reservations. */
bool sch__may_fit_now(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job,
		      const struct sch_minimum *least, int64_t length_usec);

/* True if JOB, the head of Q, cannot start, preempt or get a plan. Never true for the first SCH_FULL_VISITS jobs of a
 * partition, whose pending reasons are kept current. */
bool sch__capacity_rules_out(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job);

void sch__capacity_done(struct sch_cycle *c);

#endif
