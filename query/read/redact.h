/* query/read/redact.h: removes, from rows that a caller may see, the parts that PrivateData hides. */
#ifndef QUERY_READ_REDACT_H
#define QUERY_READ_REDACT_H

#include "query/read/answer.h"

/* These three are rules of filter.c. The first returns 0 or a database error. */
int answer_redact_why(struct answer *a, Mu__WhyRow *why);
void answer_redact_trace(const struct answer *a, Mu__DecisionTrace *trace);
void answer_redact_gpus(struct answer *a, Mu__GpusRow *row);

/* Replaces a DETAIL that names the job which preempted this one. PREEMPTED: it certainly does. */
void query_redact_detail(char **detail, bool preempted);

/* Removes the references to other jobs from JOB, for a caller from whom jobs are hidden. */
void query_redact_job(Mu__JobRow *job);

/* Keeps the quotas of LIST that the caller may see, without the use if that is private. Returns their number. */
size_t query_redact_quotas(const struct query_rights *r, Mu__QuotaUse **list, size_t count);

#endif
