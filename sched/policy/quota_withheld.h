/* sched/policy/quota_withheld.h: a coordinator divides a quota, and with it what its account withholds from lending.
 *
 * An account withholds its QuotaTRES minus its LendTRES, or what the accounts below it withhold if that is more. */
#ifndef SCHED_POLICY_QUOTA_WITHHELD_H
#define SCHED_POLICY_QUOTA_WITHHELD_H

#include "sched/record/state.h"

/* Refuses a coordinator's REQUEST, which has passed the other checks, if the accounts below a quota would withhold more
 * than before, and more than that quota's own LendTRES does. It visits all accounts if the request sets a QuotaTRES or
 * LendTRES or moves an account. */
int sch__quota_check_withheld(const struct sch_state *st, const Mu__Author *author,
			      const Mu__AccountsChanged *request, struct mu_err *err);

#endif
