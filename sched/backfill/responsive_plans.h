/* sched/backfill/responsive_plans.h: which jobs have plans under MusterSchedulerPolicy=responsive.
 *
 * Plans keep short jobs out, so the policy plans only for the first jobs of a partition. Two rules keep that from
 * overturning priorities: a job is planned if some pending job is clearly below it, and one user cannot delay a plan
 * again and again with short jobs. */
#ifndef SCHED_BACKFILL_RESPONSIVE_PLANS_H
#define SCHED_BACKFILL_RESPONSIVE_PLANS_H

#include "sched/select/timeline.h"

/* How many jobs at the head of each partition are planned in any case. */
uint32_t sch__responsive_depth(const struct sch_state *st);

/* Whether a pending job that could take nodes of PART is behind JOB by more than the policy's points can explain: by a
 * lower tier, by a QOS that JOB preempts, or by at least the weight of the points. */
bool sch__clearly_outranks_some(const struct sch_state *st, const struct sch_job *job,
				const struct sch_part *part);

/* Whether such a job has started while JOB waited, and still runs. The plans that it was fitted around then stay.
 * *PASSER is tried first, and is set to the job that was found; it may be NULL at first. */
bool sch__was_clearly_passed(const struct sch_state *st, const struct sch_job *job,
			     const struct sch_part *part, const struct sch_job **passer);

/* The same for all plans in the state. Both do nothing under another policy. */
void sch__mark_firm_plans(struct sch_line *line);

#endif
