/* query/read/wait_shares.h: divides a wait among its causes.
 *
 * The wait is cut into about a hundred slices, or fewer if the steps are short. The log is replayed through them, and each
 * is charged to the cause that the job had in its middle (sch_explain_cause). So the parts add up exactly. */
#ifndef QUERY_READ_WAIT_SHARES_H
#define QUERY_READ_WAIT_SHARES_H

#include "query/read/wait_event.h"

/* Fills in the story's periods and shares. 0 or a database error. */
int story_divide(struct story *s);

#endif
