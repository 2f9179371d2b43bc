/* sched/backfill/limit_guard.h: backfill for the limits of accounts and QOS.
 *
 * Jobs that count under one limit compete for it as they do for nodes, but strictly in the order of the queue. A start or
 * a plan must fit under its limits beside all plans ahead of it (limit_line.h). So a start changes no plan ahead, and a
 * job keeps its plans when it comes to wait for a limit.
 *
 * A job that waits for a limit gets no new plan, but is *protected* once it has waited for the backfill window: no job
 * behind it may start that would hold a part which it needs when the running jobs have released enough. Such jobs are
 * found from the rows, at any depth, when a job behind them is about to start.
 *
 * With assoc_limit_stop, a job that waits for a limit of an association is protected at once, and the first of each
 * association also gets a plan. */
#ifndef SCHED_BACKFILL_LIMIT_GUARD_H
#define SCHED_BACKFILL_LIMIT_GUARD_H

#include "sched/backfill/cycle.h"
#include "sched/backfill/limit_line.h"

/* Whether assoc_limit_stop is set, and JOB, which is pending for REASON, waits for a limit of an association that it can
 * meet once other jobs end. EXTRA may be NULL. */
bool sch__assoc_limit_stops(const struct sch_state *st, const struct sch_job *job,
			    const struct sch_part *part, uint32_t reason, const struct sch_extra *extra);

void sch__limit_guard_open(struct sch_cycle *c);
void sch__limit_guard_done(struct sch_cycle *c);
/* The limits with this slice's starts, and the plans of the jobs that the cycle has passed. */
struct sch_limit_line *sch__cycle_limits(struct sch_cycle *c);
/* PLAN is ahead of all that is placed from now on. */
void sch__limit_guard_keep(struct sch_cycle *c, const struct sch_plan *plan);
/* START holds its limits until its end, unless it is cancelled. */
void sch__limit_guard_start(struct sch_cycle *c, const struct sch_charge *start);
/* When a job with NEEDS, which would now run until END_USEC, delays no job ahead: now, a later time if only plans are in
 * its way, or else INT64_MAX. */
int64_t sch__limit_guard_allows(struct sch_cycle *c, const struct sch_limit_needs *needs, int64_t end_usec);

/* Whether the head of Q is planned although it is pending for REASON, which is not about nodes. */
bool sch__is_planned_at_limit(struct sch_cycle *c, const struct sch_queue *q, const struct sch_job *job,
			      uint32_t reason);
/* The cycle passes such a job. */
void sch__limit_guard_pass(struct sch_cycle *c, const struct sch_queue *q, const struct sch_job *job,
			   uint32_t reason);

#endif
