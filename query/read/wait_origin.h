/* query/read/wait_origin.h: who made the main obstacles of a wait what they were: the last request that set the very limit,
 * reservation, partition, node or job. It goes back to a week before the submission. */
#ifndef QUERY_READ_WAIT_ORIGIN_H
#define QUERY_READ_WAIT_ORIGIN_H

#include "query/read/wait_event.h"

/* Gives the details of the shares their origins, and lists those and that of the present obstacle. 0 or a database error. */
int story_find_origins(struct story *s);

#endif
