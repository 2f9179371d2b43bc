/* query/read/recurring.h: scrontab tables and triggers, as far as the caller may see them. */
#ifndef QUERY_READ_RECURRING_H
#define QUERY_READ_RECURRING_H

#include "query/read/answer.h"

/* The table of the query's one uid: for that user and for operators. */
int answer_crontab(struct answer *a);
/* All triggers; only the caller's own where jobs or nodes are private. */
int answer_triggers(struct answer *a);

#endif
