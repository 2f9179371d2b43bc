/* sched/policy/account_change.h: checks a request to change accounting records. */
#ifndef SCHED_POLICY_ACCOUNT_CHANGE_H
#define SCHED_POLICY_ACCOUNT_CHANGE_H

#include "sched/policy/account_rights.h"
#include "sched/record/state.h"

/* For admission. The rules of account_rights.h hold here at every feature version. 0 or the first refusal. */
int sch__accounts_check(const struct sch_state *st, const Mu__Author *a, const Mu__AccountsChanged *c,
			struct mu_err *err);

#endif
