/* sched/backfill/plan_bounds.h: which jobs may have a plan.
 *
 * The bounds count plans, so each planned task of an array counts, and a heterogeneous job counts once. The first plan
 * of each partition is always allowed, so that no other partition can take it away. So is the plan of an *uncontested*
 * job, which has enough nodes that no planned job ahead could use: a flood of jobs for other nodes cannot starve it.
 * Nor can jobs that use up the plans while they all wait for licenses, limits or reservations. */
#ifndef SCHED_BACKFILL_PLAN_BOUNDS_H
#define SCHED_BACKFILL_PLAN_BOUNDS_H

#include "sched/backfill/cycle.h"

/* Counts the plans in the state. Call this once for each slice. */
void sch__plan_bounds_open(struct sch_cycle *c);
void sch__plan_bounds_done(struct sch_cycle *c);
/* Counts the plans of the jobs that earlier slices have passed as being ahead. */
void sch__plan_bounds_catch_up(struct sch_cycle *c);

/* Adds PLANS of JOB in Q to the totals, or with a negative number takes them out. */
void sch__count_plans(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job, int plans);
/* The same for the plans that are ahead. */
void sch__count_plans_ahead(struct sch_queue *q, const struct sch_job *job, int plans);
/* Both, for one plan that the visit of JOB keeps or makes. */
void sch__count_kept_plan(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job);
/* The cycle has counted all PLANS of JOB as ahead, and goes on to the next job. */
void sch__note_planned_ahead(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job,
			     uint32_t plans);

/* How many tasks of JOB should have a plan. */
uint32_t sch__plans_wanted(const struct sch_cycle *c, const struct sch_job *job);
/* Whether Q may hold plans of JOB at all. */
bool sch__plans_in(const struct sch_cycle *c, const struct sch_queue *q, const struct sch_job *job);
/* For the head of Q, whose own plans are not in the totals unless they are ahead. FIRM: see responsive_plans.h. */
bool sch__may_keep_plan(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job, bool firm);
/* NODES are those that it could use; NULL: they are not known yet. */
bool sch__may_add_plan(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job,
		       const struct mu_bits *nodes);
/* Whether the head of Q is planned however far away its start is: if it is the first, or uncontested. */
bool sch__plans_beyond_window(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job,
			      const struct sch_request *request);
/* By bf_min_age_reserve. */
bool sch__is_too_young_to_plan(const struct sch_cycle *c, const struct sch_job *job);

/* The latest start of a new plan, except for those of sch__plans_beyond_window. */
static inline int64_t sch__window_end(const struct sch_cycle *c)
{
	return c->now_usec + c->st->config.bf_window_usec;
}

#endif
