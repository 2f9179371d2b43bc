/* sched/policy/responsive.h: MusterSchedulerPolicy=responsive, a term of the priority that lets short jobs go first.
 *
 * Jobs are ordered by (wait + 12 hours) / sqrt(length). The length is the largest of the time limit, the time that the whole
 * cluster needs for the user's pending jobs, and 6 hours times the square of the share that the user holds. Splitting a job
 * changes neither of the last two. The length counts from 5 minutes to a day, so after 8 days no new job gets more points.
 * In place of a limit of three days or more, the user's recent run times count (sched/state/run_history.h). */
#ifndef SCHED_POLICY_RESPONSIVE_H
#define SCHED_POLICY_RESPONSIVE_H

#include "sched/record/state.h"

struct sch_responsive {
	uint32_t points, weight; /* POINTS is below WEIGHT */
	uint32_t length_sec;
	Mu__LengthSource source;
};

/* The points of every job stay below this. */
uint32_t sch__responsive_weight(const struct sch_state *st);
struct sch_responsive sch__responsive(const struct sch_state *st, const struct sch_job *job,
				      uint64_t wait_sec);

#endif
