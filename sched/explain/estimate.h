/* sched/explain/estimate.h: when a job without a planned start would start, if every job ran to its time limit. */
#ifndef SCHED_EXPLAIN_ESTIMATE_H
#define SCHED_EXPLAIN_ESTIMATE_H

#include "sched/explain/candidates.h"

/* Places the jobs ahead of JOB in PART on a private timeline, then JOB. Returns its start, with its nodes in the first
 * *RET_COUNT of PICK. Returns 0 if it finds none, or if too many jobs are ahead. */
int64_t sch__estimate_start(const struct sch_state *st, const struct sch_job *job,
			    const struct sch_part *part, struct mu_arena *arena, struct sch_pick *pick,
			    uint32_t *ret_count);

#endif
