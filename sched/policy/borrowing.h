/* sched/policy/borrowing.h: how much each account has borrowed and lent. homes.h says which jobs are the borrowers. */
#ifndef SCHED_POLICY_BORROWING_H
#define SCHED_POLICY_BORROWING_H

#include "sched/policy/quota_ledger.h"

/* With share_idle: whether each account that is above the running job with the load VICTIM, and not above the leaf TAKER,
 * would keep its share without that job. */
bool sch__is_above_share(const struct sch_ledger *ledger, const struct sch_quota_load *victim,
			 const struct sch_quota_holder *taker);

/* The use of ENTRY above its effective quota. */
int64_t sch__borrowed(const struct sch_ledger_entry *entry);

/* Tables of the ledger: what each holder has lent, and what its children want and offer. */
struct sch_lending {
	int64_t *lent, *wanted, *offered;
};
struct sch_lending sch__lending_new(const struct sch_ledger *ledger);
/* Computes them from the ledger's present use. Allocates nothing. */
void sch__lending_update(const struct sch_ledger *ledger, struct sch_lending *lending);

/* One element for each TRES of which the account of ASSOC has a quota, by name, in the ledger's arena. Returns their number.
 * "borrowed" is the use above the effective quota. "lent" is the part of the unused quota that others use: siblings lend
 * first, in proportion to what they may lend. LEDGER may be NULL. */
size_t sch__quota_uses(struct sch_ledger *ledger, const struct sch_assoc *assoc, Mu__QuotaUse ***ret);

#endif
