/* sched/policy/own_limits.h: coordinators cannot get round the limits that are set on their own associations.
 *
 * They can neither remove such a limit, nor clear the usage that counts against it, nor replace the association or add
 * another one beside it. account_change.c refuses a higher value. MusterAccountRights=wide turns these checks off. */
#ifndef SCHED_POLICY_OWN_LIMITS_H
#define SCHED_POLICY_OWN_LIMITS_H

#include "sched/record/state.h"

/* After the other checks of the request. 0 or MU_EPERM. */
int sch__own_limits_check(const struct sch_state *st, const Mu__Author *author,
			  const Mu__AccountsChanged *request, struct mu_err *err);

#endif
