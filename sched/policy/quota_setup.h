/* sched/policy/quota_setup.h: checks the quotas that a request sets, and builds their tree (sched/state/account_quota.h). */
#ifndef SCHED_POLICY_QUOTA_SETUP_H
#define SCHED_POLICY_QUOTA_SETUP_H

#include "sched/record/state.h"

/* More than any cluster has, and small enough for a sum over all associations. */
#define SCH_QUOTA_AMOUNT_MAX (INT64_C(1) << 45)

/* Whether LIMITS, which may be NULL, sets or clears QuotaTRES, BorrowTRES or LendTRES. */
bool sch__limits_name_quota(const Mu__Limits *limits);

/* Refuses quotas on anything but an account below the root, and those of a coordinator that hand out more than the
 * account above has. IS_OPERATOR is false for a coordinator. */
int sch__quota_check(const struct sch_state *st, const Mu__AssocPut *put, bool is_operator,
		     struct mu_err *err);

/* Builds the tree anew, or removes it if no account has a quota. Visits all associations, and counts the running jobs
 * again. With the first quota, the pending jobs also enter their queues again. Many jobs follow in slices. */
void sch__quota_setup(struct sch_state *st);
/* After a change of QuotaTRES, BorrowTRES or LendTRES. If only amounts have changed, it visits no job. */
void sch__quota_follow_limits(struct sch_state *st);

/* The phase of a row of WORK_REORDER that counts the running jobs, and its slice. */
enum { SCH_REORDER_UNDER_QUOTAS = 1 };
bool sch__quota_count_slice(struct sch_ev *ev, Mu__WorkRow *row);

#endif
