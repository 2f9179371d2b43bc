/* sched/explain/arrangement.h: which rule of topology keeps some nodes from being enough for a job. */
#ifndef SCHED_EXPLAIN_ARRANGEMENT_H
#define SCHED_EXPLAIN_ARRANGEMENT_H

#include "sched/explain/candidates.h"

/* ARE_ENOUGH says whether the nodes meet a variant of NEED. Returns the name of the rule, for a sentence; NULL if the
 * nodes are enough for NEED, or too few in any arrangement. */
const char *sch__unmet_arrangement(const struct sch_need *need,
				   bool (*are_enough)(const void *arg, const struct sch_need *need),
				   const void *arg);

#endif
