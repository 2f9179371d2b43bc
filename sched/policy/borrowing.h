/* sched/policy/borrowing.h: which running jobs are borrowing, and what each account has borrowed and lent.
 *
 * Each quota is filled with running jobs, from the leaves up. The jobs that refuse to borrow come first, then those that a
 * quota further down covers, and then the others from the oldest on, each if it still fits. If that leaves a rest, the first
 * job that does not fit takes the place of smaller ones where this fills the quota exactly. A job that its own leaf does not
 * cover is borrowing: from its siblings if a holder above covers it, and otherwise from the whole cluster.
 *
 * Nothing of this is stored, so it changes as soon as other jobs start or end. To show it:
 *
 *	struct sch_ledger *ledger = sch__ledger_open(st, arena);     NULL without quotas, which the two calls below accept
 *	sch__is_borrowing(ledger, job);
 *	sch__quota_uses(ledger, assoc, &list);
 *	sch__ledger_close(ledger);
 *
 * The first question about a job costs a look at each running job for each level of the tree, and the first about an
 * account a look at each holder. Further ones cost a search. */
#ifndef SCHED_POLICY_BORROWING_H
#define SCHED_POLICY_BORROWING_H

#include "sched/policy/quota_ledger.h"

struct sch_cover {
	const struct sch_holding *holding;
	const struct sch_quota_holder *by; /* the lowest holder that covers the job; NULL: none does */
	/* A holder whose quota this job would fill up: it is the oldest that does not fit the rest. Such a job is
	 * reclaimed last. May be NULL. */
	const struct sch_quota_holder *straddles;
};

/* Of all holdings, from the oldest on. */
const struct sch_cover *sch__covers(struct sch_ledger *ledger, uint32_t *ret_count);
/* NULL if JOB does not run, or quotas do not apply to it. JOB may be a component. */
const struct sch_cover *sch__cover_of(struct sch_ledger *ledger, const struct sch_job *job);

/* A heterogeneous job is borrowing if any component is. */
bool sch__is_borrowing(struct sch_ledger *ledger, const struct sch_job *job);
/* Whether JOB borrows what a job of ACCOUNT, which may be NULL, could reclaim. */
bool sch__yields_to(struct sch_ledger *ledger, const struct sch_job *job, const struct sch_assoc *account);

/* One element for each TRES of which the account of ASSOC has a quota, by name, in the ledger's arena. Returns their number.
 * "borrowed" is the use above the effective quota. "lent" is the part of the unused quota that others use: siblings lend
 * first, in proportion to what they may lend. */
size_t sch__quota_uses(struct sch_ledger *ledger, const struct sch_assoc *assoc, Mu__QuotaUse ***ret);

#endif
