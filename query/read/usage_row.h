/* query/read/usage_row.h: builds and sends the rows of WHAT_USAGE. */
#ifndef QUERY_READ_USAGE_ROW_H
#define QUERY_READ_USAGE_ROW_H

#include "query/read/answer.h"

/* Adds AMOUNT of TRES to a list of COUNT elements, which grows in ARENA. */
void usage_add(struct mu_arena *arena, Mu__TresCount ***list, size_t *count, const char *tres,
	       int64_t amount);
/* The same for "gres/NAME", and for "gres/NAME:TYPE" where there is a type. */
void usage_add_gres(struct mu_arena *arena, Mu__TresCount ***list, size_t *count, const char *name,
		    const char *type, int64_t amount);
/* An answer to QUERY from A's source that sees everything, for figures that depend on other users' jobs. */
struct answer usage_unrestricted(const struct answer *a, const Mu__Query *query, struct mu_arena *arena);
/* The time of the log's last entry, or the end of the query's period if that is later and the clock has passed it.
 * A quiet cluster logs only heartbeats, and a period that is over must not lack the time since the last one. */
int64_t usage_known_until_usec(const struct answer *a);
/* Adds R to the answer, which is a single page. 0 or MU_ELIMIT. */
int usage_send(struct answer *a, const Mu__UsageRow *r);

#endif
