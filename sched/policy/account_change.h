/* sched/policy/account_change.h: interface of account_change.c. */
#ifndef SCHED_APPLY_ACCOUNT_CHANGE_H
#define SCHED_APPLY_ACCOUNT_CHANGE_H

#include "sched/record/state.h"

/* Whether USER is a coordinator of ACCOUNT or of one above it. Either may be NULL. */
bool sch__coordinates(const struct sch_state *st, const char *user, const char *account);
int sch__accounts_check(const struct sch_state *st, const Mu__Author *a, const Mu__AccountsChanged *c,
			struct mu_err *err);

#endif
