/* query/read/trace.h: WHAT_TRACE. Finds decisions in the archive, and replays each on the state at its basis. */
#ifndef QUERY_READ_TRACE_H
#define QUERY_READ_TRACE_H

#include "query/read/answer.h"

/* With from_pos, a row for each decision of that entry; MU_ENOENT if it has none. Otherwise, in their order, the job's latest
 * start, its latest preemption, and the decision in which it last preempted others. */
int answer_trace(struct answer *a);

#endif
