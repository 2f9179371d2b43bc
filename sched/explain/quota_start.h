/* sched/explain/quota_start.h: what account quotas mean for the start of a job that --test-only asks about. The state must
 * have quotas, and the job must be in no reservation. */
#ifndef SCHED_EXPLAIN_QUOTA_START_H
#define SCHED_EXPLAIN_QUOTA_START_H

#include "sched/backfill/limit_line.h"

/* The first time from FROM_USEC on at which the quotas let JOB start in PART, as the running jobs reach their limits.
 * INT64_MAX if they would refuse it on an idle cluster, too. */
int64_t sch__quota_allows_at(const struct sch_state *st, const struct sch_job *job,
			     const struct sch_part *part, int64_t from_usec, struct mu_arena *arena);

/* As sch__earliest_start with USUAL, for a job that goes before the queue and reclaims. 0 if it is not within a quota now,
 * or if it would delay the turn of another job of its account. */
int64_t sch__owner_start(const struct sch_start_search *usual, const struct sch_start_range *range,
			 struct sch_pick *pick, uint32_t *ret_count);

#endif
