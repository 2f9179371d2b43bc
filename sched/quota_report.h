/* sched/quota_report.h: the accounts' quotas and the borrowing jobs, for queries. Reads only.
 *
 * Results are in the ledger's arena. Every function accepts a NULL ledger. */
#ifndef SCHED_QUOTA_REPORT_H
#define SCHED_QUOTA_REPORT_H

#include "sched/sched.h"

struct sch_ledger;

/* NULL if no account has a quota. The ledger is valid until ST changes, and ends with ARENA. */
struct sch_ledger *sch_quota_report(const struct sch_state *st, struct mu_arena *arena);

/* One element for each TRES of which ACCOUNT has a quota. If it has none, they are those of the nearest account above it
 * that has. Returns their number. */
size_t sch_quota_report_account(struct sch_ledger *ledger, const char *account, Mu__QuotaUse ***ret);
/* Those of all accounts, parents before their children. */
size_t sch_quota_report_all(struct sch_ledger *ledger, Mu__QuotaUse ***ret);

enum sch_quota_standing {
	SCH_QUOTA_NOT_COUNTED, /* the job does not run, or quotas do not apply to it */
	SCH_QUOTA_COVERED,
	SCH_QUOTA_BORROWING
};
enum sch_quota_standing sch_quota_report_job(struct sch_ledger *ledger, uint32_t id);

#endif
