/* sched/backfill/claims.h: the claims that must give way to a job within its quota.
 *
 * A job with a claim need not be within a quota: it may preempt by PreemptType, or a job with a better right may have
 * taken its room in the quota while it waited. If it started, a waiting owner would reclaim it at once. So an owner that
 * finds no other room takes the place of such claims instead. Against all other jobs they stand. */
#ifndef SCHED_BACKFILL_CLAIMS_H
#define SCHED_BACKFILL_CLAIMS_H

#include "sched/backfill/cycle.h"
#include "sched/policy/quota_ledger.h"

/* The jobs and components that may have a claim on the timeline: those of the state by ID, then those of this slice. */
struct sch_list sch__claimants(struct sch_cycle *c);

/* Whether some owner could reclaim JOB, which has a claim, if it started. False without quotas. */
bool sch__claim_may_yield(struct sch_cycle *c, const struct sch_job *job);

/* Hides the claims that a job with RIGHT could reclaim from all views and from the ledger. Returns their plans. */
struct sch_list sch__hide_yielding_claims(struct sch_cycle *c, const struct sch_entitlement *right);
/* Shows the HIDDEN claims again. With ARE_CONTESTED, drops those that no longer have room. */
void sch__restore_claims(struct sch_cycle *c, const struct sch_list *hidden, bool are_contested);

#endif
