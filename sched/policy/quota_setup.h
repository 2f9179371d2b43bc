/* sched/policy/quota_setup.h: checks the quotas that a request sets, and builds their tree (sched/state/account_quota.h). */
#ifndef SCHED_POLICY_QUOTA_SETUP_H
#define SCHED_POLICY_QUOTA_SETUP_H

#include "sched/record/state.h"

/* Whether LIMITS, which may be NULL, sets or clears QuotaTRES, BorrowTRES or LendTRES. */
bool sch__limits_name_quota(const Mu__Limits *limits);

/* Refuses quotas on anything but an account below the root, and those of a coordinator that hand out more than the
 * account above has. IS_OPERATOR is false for a coordinator. */
int sch__quota_check(const struct sch_state *st, const Mu__AssocPut *put, bool is_operator,
		     struct mu_err *err);

/* Builds the tree anew, or removes it if no account has a quota. Visits all associations and running jobs. With the first
 * quota, the pending jobs enter their queues again, in slices if they are many. */
void sch__quota_setup(struct sch_state *st);

#endif
