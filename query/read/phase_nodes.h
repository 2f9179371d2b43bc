/* query/read/phase_nodes.h: groups the nodes of a job by the phase that they have reported of its run. */
#ifndef QUERY_READ_PHASE_NODES_H
#define QUERY_READ_PHASE_NODES_H

#include "query/read/answer.h"

/* Fills WHY->run_phase for WHY->job, from A's arena. Reads one row for each node that the run still holds. Returns 0
 * or a database error. */
int answer_phase_nodes(struct answer *a, Mu__WhyRow *why);

#endif
