/* sched/backfill/planning.h: the plans of jobs that cannot start now.
 *
 * A plan stands for as long as its nodes have room for it in its job's view, and its limits beside the plans ahead. It
 * moves only to an earlier time, unless a job that need not respect it has taken its place. The timeline has the current
 * plans; those of the jobs that changed are written into the decision at the end of the slice. */
#ifndef SCHED_BACKFILL_PLANNING_H
#define SCHED_BACKFILL_PLANNING_H

#include "sched/backfill/placement.h"

enum sch_occasion {
	SCH_WAITS_FOR_NODES,
	SCH_HAS_RESTED,	     /* the same for a resting job; see changes.h */
	SCH_MAY_NOT_PREEMPT, /* it has victims now, but a limit keeps it from preempting them */
	SCH_WAITS_FOR_LIMIT  /* an array then gets no further plans */
};

/* False if the timeline cannot tell when JOB could start in RESV, which may be NULL. */
bool sch__can_be_planned(struct sch_cycle *c, const struct sch_job *job, const struct sch_request *request,
			 const struct sch_resv *resv);
/* Keeps, improves or makes the plans of JOB, the head of Q, and counts them as ahead. None begins before
 * FROM_USEC, which may be 0. True if it had a plan, and no nodes have room for it before the one that it has now. */
bool sch__plan_job(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job,
		   const struct sch_request *request, const struct sch_resv *resv, int64_t from_usec,
		   enum sch_occasion occasion);
/* Whether that would give JOB, which has no plan, one. Takes nothing. */
bool sch__would_get_plan(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job,
			 const struct sch_request *request, const struct sch_resv *resv);
/* For a head of Q that has nodes now, but may not take them: keeps those of its plans that stand and are not due. */
void sch__keep_future_plans(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job,
			    const struct sch_request *request, const struct sch_resv *resv);
/* Counts the plans of the head of Q as ahead without looking at them. */
void sch__pass_plans(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job);
/* Drops the plans of all components of JOB if they are in Q. */
void sch__drop_plans(struct sch_cycle *c, const struct sch_queue *q, const struct sch_job *job);
/* If P is that of an owner (rights.h), the borrowers that have claimed its nodes lose their plans, and search again. */
void sch__drop_borrowing_claims(struct sch_cycle *c, const struct sch_placement *p);
/* Call this before the walk: a plan in a closed partition keeps nothing from other jobs. */
void sch__drop_closed_plans(struct sch_cycle *c);
/* JOB, or one of its tasks, has started in place of the plan USED, or with NULL of its first one. Drops that plan and
 * those that are no longer needed. */
void sch__plans_after_start(struct sch_cycle *c, const struct sch_job *job, const struct sch_plan *used);
/* Gives the job a claim on the nodes of P, in place of its first plan that is none. Plans in another partition are dropped. */
void sch__claim(struct sch_cycle *c, const struct sch_placement *p, int64_t start_usec);

/* Takes the plans of JOB out of the counts of plan_bounds.h before the caller changes them on the timeline. */
void sch__uncount_plans(struct sch_cycle *c, const struct sch_job *job);
/* Notes that the plans of JOB on the timeline differ from its row. */
void sch__plans_changed(struct sch_cycle *c, const struct sch_job *job);
void sch__write_plans(struct sch_cycle *c, Mu__Decided *decision);

#endif
