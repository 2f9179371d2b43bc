/* sched/explain/estimate.h: when a job without a planned start would start, if every job ran to its time limit. It allows
 * for nodes, licenses, reservations and limits, but not for quotas, preemption or changing priorities. */
#ifndef SCHED_EXPLAIN_ESTIMATE_H
#define SCHED_EXPLAIN_ESTIMATE_H

#include "sched/explain/candidates.h"

struct sch_estimate {
	int64_t start_usec;	     /* 0: none was found */
	const struct sch_pick *pick; /* in the arena; none if the start is extrapolated */
	uint32_t count;
};

/* Places the jobs ahead of JOB in PART on a private timeline, then EARLIER_TASKS of its own, then JOB. If *STEPS_LEFT runs out first, it extrapolates
 * from those that it has placed. */
struct sch_estimate sch__estimate_start(const struct sch_state *st, const struct sch_job *job,
					const struct sch_part *part, uint32_t earlier_tasks,
					int64_t *steps_left, struct mu_arena *arena);
/* The start behind AHEAD jobs, if that behind the first PLACED of them is START_USEC. 0 if those are too few to tell. */
int64_t sch__extrapolate_start(const struct sch_state *st, int64_t start_usec, uint64_t placed,
			       uint64_t ahead);

#endif
