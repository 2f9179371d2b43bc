/* sched/policy/borrowing.h: what each account has borrowed and lent, and which of its jobs may be taken for that.
 *
 * An account borrows an amount, not particular jobs: what its running jobs hold beyond its quota, without those that are
 * leaving. Any of its jobs may be taken for that amount, unless it refuses to borrow. To take more *overdraws* the account.
 * That is allowed while it still borrows, and while it has a spare node (node_use.h) for the jobs that have run while it was
 * above its quota. See uncounted_jobs.h for the jobs that hold nothing with a quota.
 *
 * Only that mark of a run is stored. A job that is moved starts again without it, so moves cannot go on for ever. */
#ifndef SCHED_POLICY_BORROWING_H
#define SCHED_POLICY_BORROWING_H

#include "sched/policy/quota_ledger.h"

/* The load of the running JOB with all its components. It has no leaf if quotas do not apply. */
void sch__running_load(struct sch_ledger *ledger, const struct sch_job *job, struct sch_quota_load *ret);
/* The same, for as long as LEDGER lasts. It makes no copy where the state has that load. LEDGER may be NULL. */
const struct sch_quota_load *sch__load_of_run(struct sch_ledger *ledger, const struct sch_job *job);

/* By how much it overdraws an account if a job with the standing TAKER takes the running job with the load VICTIM: 0 if
 * the account has borrowed that much, and SCH_NOT_BORROWED if the job may not be taken. In a tree, this counts for each
 * account that is above the victim and not above the taker. A taker beyond its quota preempts by PreemptType, which is
 * free within its own account. */
int64_t sch__overdraft(struct sch_ledger *ledger, const struct sch_job_standing *taker,
		       const struct sch_quota_load *victim);
/* As sch__ledger_hand_over, and the job also leaves its nodes. */
void sch__repay(struct sch_ledger *ledger, const struct sch_quota_load *load,
		const struct sch_quota_holder *taker, int sign);
/* Whether the account of the running JOB with LOAD is above its quota in the state, or has been during this run. */
bool sch__has_borrowed(const struct sch_ledger *ledger, const struct sch_job *job,
		       const struct sch_quota_load *load);
/* Whether the running job with LOAD may be taken for a spare node of its account, in the state. */
bool sch__may_be_moved(struct sch_ledger *ledger, const struct sch_quota_load *load);
/* Whether the running JOB is being reclaimed, or could be as far as its own account goes. LEDGER may be NULL. */
bool sch__is_borrowing(struct sch_ledger *ledger, const struct sch_job *job);
/* Of the victims that wait for their signal, those that may not be taken any more. Returns their number, and the list in
 * ARENA. The state must have quotas. */
size_t sch__victims_to_spare(const struct sch_state *st, struct mu_arena *arena, struct sch_job ***ret);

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
