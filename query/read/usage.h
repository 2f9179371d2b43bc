/* query/read/usage.h: interface of usage.c. */
#ifndef QUERY_READ_USAGE_H
#define QUERY_READ_USAGE_H

#include "query/read/answer.h"

int answer_usage(struct answer *a);
/* Builds the first missing roll-up of a finished day from *DAY on (days since 1970), and moves *DAY past it. Any
 * thread; blocks. 1, 0 if none is missing, or a database error. */
int usage_roll_up_next(struct view *v, uint32_t *day, struct mu_err *err);

/* A row whose `used` is what J holds, in ARENA. */
const Mu__UsageRow *usage_of_one_second(const Mu__JobRow *j, struct mu_arena *arena);
/* The seconds from FROM_SEC to TO_SEC in which J ran and was not suspended. 0 or a database error. */
int usage_held_sec(struct answer *a, const Mu__JobRow *j, int64_t from_sec, int64_t to_sec, int64_t *ret_sec);

#endif
