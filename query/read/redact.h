/* query/read/redact.h: removes, from rows that a caller may see, the parts that PrivateData hides. */
#ifndef QUERY_READ_REDACT_H
#define QUERY_READ_REDACT_H

#include "query/read/answer.h"

/* Rewrites the finished page of A. 0, or MU_ECORRUPT for a row that does not decode. */
int answer_redact(struct answer *a);

/* Removes the references to other jobs from JOB, for a caller from whom jobs are hidden. */
void query_redact_job(Mu__JobRow *job);

/* Keeps the quotas of LIST that the caller may see, without the use if that is private. Returns their number. */
size_t query_redact_quotas(const struct query_rights *r, Mu__QuotaUse **list, size_t count);

#endif
