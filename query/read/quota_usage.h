/* query/read/quota_usage.h: each account's quota, use, borrowing, lending, losses and waits in a window of time.
 *
 * The window is cut at each change of a quota, of the account tree or of the nodes. For each part, the jobs' starts and ends
 * are played back under the quotas of that part. What one account lends depends on all the others, so all jobs are read,
 * and the caller's rights only select the rows.
 *
 * Costs the window's job records, a past state for each such change, and a look at each quota for each second in which a
 * job started or ended. */
#ifndef QUERY_READ_QUOTA_USAGE_H
#define QUERY_READ_QUOTA_USAGE_H

#include "query/read/answer.h"

/* Adds a UsageRow of kind 9 for each account whose use the caller may see, and one without an account, which tells
 * a command that the query was understood. 0 or an error. */
int answer_quota_usage(struct answer *a);

#endif
