/* sched/backfill/plan_quota.h: which jobs may have a plan.
 *
 * The bounds count plans, so each planned task of an array counts, and a heterogeneous job counts once. The first plan
 * of each partition is always allowed, so that no other partition can take it away. So is the plan of an *uncontested*
 * job, which has enough nodes that no planned job ahead could use: a flood of jobs for other nodes cannot starve it.
 * Nor can jobs that use up the plans while they all wait for licenses, limits or reservations. */
#ifndef SCHED_BACKFILL_PLAN_QUOTA_H
#define SCHED_BACKFILL_PLAN_QUOTA_H

#include "sched/backfill/cycle.h"

/* Counts the plans in the state. Call this once for each slice. */
void sch__quota_open(struct sch_cycle *c);
/* Counts the plans of the jobs that earlier slices have passed as being ahead. */
void sch__quota_catch_up(struct sch_cycle *c);

/* Adds PLANS of JOB in Q to the totals, or with a negative number takes them out. */
void sch__quota_count(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job, int plans);
/* The same for the plans that are ahead. */
void sch__quota_count_ahead(struct sch_queue *q, const struct sch_job *job, int plans);
/* The cycle has counted all PLANS of JOB as ahead, and goes on to the next job. */
void sch__quota_passed(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job, uint32_t plans);

/* How many tasks of JOB should have a plan. */
uint32_t sch__plans_wanted(const struct sch_cycle *c, const struct sch_job *job);
/* Whether Q may hold plans of JOB at all. */
bool sch__plans_in(const struct sch_cycle *c, const struct sch_queue *q, const struct sch_job *job);
/* For the head of Q, whose own plans are not in the totals unless they are ahead. FIRM: see responsive_plans.h. */
bool sch__may_keep_plan(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job, bool firm);
/* NODES are those that it could use; NULL: they are not known yet. */
bool sch__may_add_plan(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job,
		       const struct mu_bits *nodes);
/* True if no job from the head of Q on has a plan or can get one within the bounds. An uncontested job still can. */
bool sch__quota_is_spent(const struct sch_cycle *c, const struct sch_queue *q);
/* True if the totals make some job lose its plan. */
bool sch__quota_is_exceeded(const struct sch_cycle *c, const struct sch_queue *q);
/* Whether the head of Q is planned however far away its start is: if it is the first, or uncontested. */
bool sch__plans_beyond_window(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job,
			      const struct sch_request *request);
/* A job gets no first plan while so many ahead of it in its partition wait for nodes. */
uint32_t sch__plan_depth(const struct sch_state *st);

#endif
