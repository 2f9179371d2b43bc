/* sched/backfill/quota_order.h: keeps the order of the queue among the jobs of one quota.
 *
 * A wide job comes within its quota only when enough of its account's jobs have ended. Smaller ones behind it could keep
 * that from ever happening. So the first job that waits for room in a quota is the *waiter*, and a job behind it starts only
 * if it does not delay that room. This is what backfill would do on a cluster of the quota's size, also for jobs
 * without time limits (sch__plan_binds). */
#ifndef SCHED_BACKFILL_QUOTA_ORDER_H
#define SCHED_BACKFILL_QUOTA_ORDER_H

#include "sched/backfill/cycle.h"

/* The waiter of its quota if JOB would delay it by holding LOAD in PART until END_USEC; else NULL. */
const struct sch_job *sch__delays_quota_waiter(struct sch_cycle *c, const struct sch_job *job,
					       const struct sch_part *part, const struct sch_quota_load *load,
					       int64_t end_usec);
/* Whether JOB would do so on whichever nodes it started now. Such a job looks for no victims. */
bool sch__must_yield_quota(struct sch_cycle *c, const struct sch_job *job, const struct sch_part *part);

#endif
