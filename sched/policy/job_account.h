/* sched/policy/job_account.h: the account to which a job is charged. */
#ifndef SCHED_POLICY_JOB_ACCOUNT_H
#define SCHED_POLICY_JOB_ACCOUNT_H

#include "sched/record/need_types.h"
#include "sched/record/state.h"

/* Sets the account and the association of WANT, whose first partition is known. USER and the REQUESTED name may be NULL.
 *
 * Where associations are not enforced, a job whose owner is no member of that account gets the owner's default account.
 * If there is none, the job keeps a name that belongs to no account, as a label, and otherwise has no account. */
int sch__job_account(const struct sch_state *st, const char *user, const char *requested,
		     struct sch_want *want, struct mu_err *err);

#endif
