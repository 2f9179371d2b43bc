/* sched/quota_totals.h: what the accounts' quotas guaranteed, and what was borrowed and lent of them, over a span of time.
 *
 * The caller plays back the jobs of a span in which the quotas did not change. The figures of each moment are those of
 * sched/quota_report.h. */
#ifndef SCHED_QUOTA_TOTALS_H
#define SCHED_QUOTA_TOTALS_H

#include "sched/quota_report.h"

struct sch_quota_totals;
struct sch_quota_load;

/* Takes the state's own jobs out of LEDGER, which then serves nothing else. Everything is in the ledger's arena. */
struct sch_quota_totals *sch_quota_totals_new(struct sch_ledger *ledger);

/* How a job of ACCOUNT that holds the COUNT resources of HELD counts. NULL if no account has a quota of any of them. */
const struct sch_quota_load *sch_quota_totals_load(struct sch_quota_totals *totals, const char *account,
						   Mu__TresCount *const *held, size_t count);
/* Whether some account has a quota of TRES, but neither ACCOUNT nor one above it. */
bool sch_quota_totals_is_uncovered(const struct sch_quota_totals *totals, const char *account,
				   const char *tres);

/* A job starts, or with a SIGN of -1 ends. */
void sch_quota_totals_hold(struct sch_quota_totals *totals, const struct sch_quota_load *load, int sign);
/* SEC seconds pass. Costs a look at each quota. */
void sch_quota_totals_advance(struct sch_quota_totals *totals, int64_t sec);

/* An element for each account and each TRES of which it has a quota, with effective, borrowed and lent in TRES-seconds.
 * The names are the state's. Returns their number. */
size_t sch_quota_totals_get(const struct sch_quota_totals *totals, Mu__QuotaUse **ret);

#endif
