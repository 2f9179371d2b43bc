/* sched/explain/quota_start.h: what account quotas mean for the start of a job that --test-only asks about. The
 * job must be in no reservation. */
#ifndef SCHED_EXPLAIN_QUOTA_START_H
#define SCHED_EXPLAIN_QUOTA_START_H

#include "sched/record/state.h"

/* The first time from FROM_USEC on at which the quotas let JOB start in PART, as the running jobs reach their limits.
 * INT64_MAX if they would refuse it on an idle cluster, too. The state must have quotas. */
int64_t sch__quota_allows_at(const struct sch_state *st, const struct sch_job *job,
			     const struct sch_part *part, int64_t from_usec, struct mu_arena *arena);

/* When JOB would start in PART if it went before the queue now, and reclaimed what it needs. Its nodes are then in PICK.
 * Beyond its quota, or without quotas, it can only take the place of idle jobs. 0 if it would find no room. */
int64_t sch__start_with_victims(const struct sch_state *st, const struct sch_job *job,
				const struct sch_part *part, struct mu_arena *arena, struct sch_pick *pick,
				uint32_t *ret_count);

#endif
