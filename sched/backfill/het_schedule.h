/* sched/backfill/het_schedule.h: heterogeneous jobs. Their components start in one decision or not at all, and they are
 * planned for one moment.
 *
 * They are placed one after the other, each beside what those before it would take: first those that few nodes serve.
 * That order is a guess, not a search: when it fails, the job waits for more room than it needs. A plan has nodes that
 * are known to serve, so they are tried where the guess fails, also before the plan's moment. */
#ifndef SCHED_BACKFILL_HET_SCHEDULE_H
#define SCHED_BACKFILL_HET_SCHEDULE_H

#include "sched/backfill/cycle.h"

/* Visits the job whose first component is LEADER, the head of Q. True if it starts. */
bool sch__het_visit(struct sch_cycle *c, struct sch_queue *q, const struct sch_scope *scope,
		    const struct sch_job *leader);
/* The same without a reason, a plan or preemption. */
bool sch__het_start_if_fits(struct sch_cycle *c, struct sch_queue *q, const struct sch_scope *scope,
			    const struct sch_job *leader);
/* As sch__reclaim. */
bool sch__het_reclaim(struct sch_cycle *c, struct sch_queue *q, const struct sch_scope *scope,
		      const struct sch_job *leader);

#endif
