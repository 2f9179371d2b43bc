/* sched/explain/quotas.h: what the accounts' quotas mean for a pending job. */
#ifndef SCHED_EXPLAIN_QUOTAS_H
#define SCHED_EXPLAIN_QUOTAS_H

#include "sched/explain/obstacle_list.h"

/* What the quotas leave to a job that takes GPUs of any type, if they refuse it some types and not all. */
struct sch_gpu_choice {
	char *type; /* "other" for several; NULL: this does not apply */
	struct mu_bits nodes;
};

/* Adds the quota or the limit on borrowing or lending that keeps O's job from starting, if there is one. */
void sch__quota_obstacles(struct sch_obstacles *o, struct sch_gpu_choice *ret_choice);

/* If O's job may reclaim, says why it cannot take HOLDERS, the running jobs (by ID) that it has to outwait. */
void sch__describe_reclaim_bars(const struct sch_obstacles *o, const struct mu_map *holders);

/* Fills in whether JOB is within a quota in PART, whom it reclaims, and for whom its last run was reclaimed. */
void sch__describe_quota(const struct sch_state *st, const struct sch_job *job, const struct sch_part *part,
			 struct mu_arena *arena, Mu__WaitRow *ret);

#endif
