/* sched/policy/released_overdraft.h: how much feature versions up to 7 let a reclaim take from an account. Frozen.
 *
 * A job that is larger than what its account has borrowed may be taken only if whole jobs cannot add up to that amount. The
 * first question about such a job costs a look at each job of its account. */
#ifndef SCHED_POLICY_RELEASED_OVERDRAFT_H
#define SCHED_POLICY_RELEASED_OVERDRAFT_H

#include "sched/policy/quota_ledger.h"

/* Whether HOLDER, which has a quota of something that VICTIM uses, has to give that job back. */
bool sch__released_may_take(struct sch_ledger *ledger, const struct sch_quota_holder *holder,
			    const struct sch_quota_load *victim);

#endif
