/* query/read/quotas.h: the accounts' quotas and the borrowing jobs, as far as the caller may see them.
 *
 * They come from a partial state of the accounts, nodes and running jobs, so for the present the cost does not grow with
 * the queue. Without quotas it is one look at each association. */
#ifndef QUERY_READ_QUOTAS_H
#define QUERY_READ_QUOTAS_H

#include "query/read/answer.h"

/* The quotas at the moment of one answer. */
struct quotas {
	struct answer *answer;
	struct sch_ledger *ledger; /* NULL: no account has a quota */
	struct sch_state *partial;
	struct view_past *past;
	struct mu_map by_account; /* what quotas_of_account has returned */
};

/* 0 or a database error. RET needs quotas_close in either case; a zeroed one needs nothing. */
int quotas_open(struct answer *a, struct quotas *ret);
void quotas_close(struct quotas *q);

/* As sch_quota_report_account. The result is in the answer's arena. */
size_t quotas_of_account(struct quotas *q, const char *account, Mu__QuotaUse ***ret);
/* Sets the quota and borrowing of JOB, from its id, uid, account and assoc. */
void quotas_describe_job(struct quotas *q, Mu__JobRow *job);

/* WHAT_QUOTAS. */
int answer_quotas(struct answer *a);

#endif
