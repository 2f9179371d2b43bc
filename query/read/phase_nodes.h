/* query/read/phase_nodes.h: what nodes do instead of running a job's work: the phases that they have reported, and the
 * stalls that their rows show. Results are in A's arena, and have only what the caller may see. Both functions read one
 * row for each node concerned, and return 0 or a database error. */
#ifndef QUERY_READ_PHASE_NODES_H
#define QUERY_READ_PHASE_NODES_H

#include "query/read/answer.h"

/* Fills WHY->run_phase for the run of WHY->job. */
int answer_phase_nodes(struct answer *a, Mu__WhyRow *why);
/* Fills WAIT->stall for the completing jobs, the abandoned runs and the nodes among its obstacles.
 * WAIT is an explanation from ST. */
int answer_wait_stalls(struct answer *a, const struct sch_state *st, Mu__WaitRow *wait);

#endif
