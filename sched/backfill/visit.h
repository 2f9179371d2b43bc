/* sched/backfill/visit.h: what a cycle does with one job: it starts the job, preempts for it, or gives it a reason and a
 * plan. */
#ifndef SCHED_BACKFILL_VISIT_H
#define SCHED_BACKFILL_VISIT_H

#include "sched/backfill/cycle.h"

/* Visits the head of Q. False if the slice has ended while tasks of an array could still start. */
bool sch__visit(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job);

/* Starts JOB in Q if it fits now, without planning or preempting. */
bool sch__start_if_fits(struct sch_cycle *c, struct sch_queue *q, const struct sch_scope *scope,
			const struct sch_job *job);
/* Preempts among the victims of SCOPE for JOB, or for one more of its tasks, which has no obstacle in Q. True if that gets a
 * claim or starts. */
bool sch__reclaim_nodes(struct sch_cycle *c, struct sch_queue *q, const struct sch_scope *scope,
			const struct sch_job *job);

/* Starts the jobs that resume after a fault, where they fit. They go before the queue. */
void sch__start_expedited_jobs(struct sch_cycle *c);
/* Likewise the jobs for which others were preempted. IS_BEFORE_OWNERS leaves out those that an owner could reclaim
 * (claims.h). False if it has left out any. */
bool sch__start_claims(struct sch_cycle *c, bool is_before_owners);

#endif
