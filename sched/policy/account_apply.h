/* sched/policy/account_apply.h: makes changes to accounting records that account_change.c has checked. */
#ifndef SCHED_POLICY_ACCOUNT_APPLY_H
#define SCHED_POLICY_ACCOUNT_APPLY_H

#include "sched/record/state.h"

/* Each change costs the records that it alters. */
void sch__accounts_apply(struct sch_ev *ev, const Mu__AccountsChanged *c);

/* Whether A is TOP or lies below it. */
bool sch__assoc_is_below(const struct sch_assoc *a, const struct sch_assoc *top);
/* Whether A moves below TO, which is below it now. TO then takes A's place first. Either may be NULL. */
bool sch__assoc_lifts(const struct sch_state *st, const struct sch_assoc *a, const struct sch_assoc *to);

#endif
