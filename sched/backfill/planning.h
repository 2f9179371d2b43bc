/* sched/backfill/planning.h: the plans of jobs that cannot start now.
 *
 * A plan stands for as long as its nodes have room for it in its job's view, and its limits beside the plans ahead. It
 * moves only to an earlier time, unless a job that need not respect it has taken its place. The timeline has the current
 * plans; those of the jobs that changed are written into the decision at the end of the slice. */
#ifndef SCHED_BACKFILL_PLANNING_H
#define SCHED_BACKFILL_PLANNING_H

#include "sched/backfill/cycle.h"
#include "sched/state/account_quota.h"

/* Keeps, improves or makes the plans of JOB, the head of Q, and counts them as ahead. None begins before
 * FROM_USEC, which may be 0. */
void sch__plan_job(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job,
		   const struct sch_request *request, const struct sch_resv *resv, int64_t from_usec);
/* The same for a job that waits for a limit. An array gets no further plans. */
void sch__plan_at_limit(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job,
			const struct sch_request *request);
/* The same for a job that has victims now, but that a limit keeps from preempting them. */
void sch__plan_without_preemption(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job,
				  const struct sch_request *request);
/* For a head of Q that has nodes now, but may not take them: keeps those of its plans that stand and are not due. */
void sch__keep_future_plans(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job,
			    const struct sch_request *request, const struct sch_resv *resv);
/* When JOB, which is within the quota of LEAF and lacks nodes in PART, will get them: at its planned start, or if that plan
 * has lost its place, at the one that its visit will find. 0 if it has no plan. Changes no plan, and leaves c->pick alone. */
int64_t sch__owner_expected_start(struct sch_cycle *c, const struct sch_job *job, const struct sch_part *part,
				  const struct sch_quota_holder *leaf);
/* Counts the plans of the head of Q as ahead without looking at them. */
void sch__pass_plans(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job);
/* Drops the plans of all components of JOB if they are in Q. */
void sch__drop_plans(struct sch_cycle *c, const struct sch_queue *q, const struct sch_job *job);
/* JOB, or one of its tasks, has started in place of the plan USED, or with NULL of its first one. Drops that plan and
 * those that are no longer needed. */
void sch__plans_after_start(struct sch_cycle *c, const struct sch_job *job, const struct sch_plan *used);
/* Adds DRAFT, a claim, in place of the job's first plan that is none. Plans in another partition are all dropped. */
void sch__plan_claim(struct sch_cycle *c, const struct sch_plan_draft *draft);
/* Whether CLAIM has room beside the running jobs and the other claims. */
bool sch__claim_stands(struct sch_cycle *c, const struct sch_plan *claim);
/* Drops CLAIM alone, where the cycle is not visiting its job. */
void sch__drop_claim(struct sch_cycle *c, struct sch_plan *claim);
/* Marks the plans whose place the claims of JOB have taken. Call this once its victims are preempted. */
void sch__mark_displaced_plans(struct sch_cycle *c, const struct sch_job *job);

/* Takes the plans of JOB out of the quota before the caller changes them on the timeline. */
void sch__uncount_plans(struct sch_cycle *c, const struct sch_job *job);
/* Counts them again, where the cycle is not visiting JOB. */
void sch__recount_plans(struct sch_cycle *c, const struct sch_job *job);
/* Notes that the plans of JOB on the timeline differ from its row. */
void sch__plans_changed(struct sch_cycle *c, const struct sch_job *job);
void sch__write_plans(struct sch_cycle *c, Mu__Decided *decision);

#endif
