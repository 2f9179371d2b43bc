/* query/read/filter.h: decides what a caller gets of each row of an answer, past or present.
 *
 * Every row passes it on its way into a page. It applies PrivateData by the caller's rights (rights.h), and masks the
 * values of --export, which the rows of earlier releases still have. It shows the variables of SPANK plugins only to a
 * job's owner and to operators. A kind of query without a rule is refused.
 *
 * Code that selects jobs, or adds up their usage, asks the same rights beforehand, because its rows no longer show whose
 * jobs they are about. */
#ifndef QUERY_READ_FILTER_H
#define QUERY_READ_FILTER_H

#include "query/read/answer.h"

/* Sets the filter for A's query, whose rights are loaded. 0, or MU_EINVAL if there is none. */
int answer_filter_open(struct answer *a);

#endif
