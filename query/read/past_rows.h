/* query/read/past_rows.h: the rows of a past position, without loading its whole state. */
#ifndef QUERY_READ_PAST_ROWS_H
#define QUERY_READ_PAST_ROWS_H

#include "query/store/store.h"

/* Gives rows that match the digest recorded at POS. They have no job indexes; release them with live_done.
 * MU_ENOENT if they cannot be derived this way: the caller then loads the state, which also reports a wrong digest.
 * Any thread; blocks on the database. */
int past_rows_get(struct view *v, uint64_t pos, struct live *ret, struct mu_err *err);

#endif
