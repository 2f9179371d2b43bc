/* query/read/usage_row.h: builds and sends the rows of WHAT_USAGE. */
#ifndef QUERY_READ_USAGE_ROW_H
#define QUERY_READ_USAGE_ROW_H

#include "query/read/answer.h"

/* Adds AMOUNT of TRES to a list of COUNT elements, which grows in ARENA. */
void usage_add(struct mu_arena *arena, Mu__TresCount ***list, size_t *count, const char *tres,
	       int64_t amount);
/* Adds R to the answer, which is a single page. 0 or MU_ELIMIT. */
int usage_send(struct answer *a, const Mu__UsageRow *r);

#endif
