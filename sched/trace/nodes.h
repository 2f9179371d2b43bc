/* sched/trace/nodes.h: the rule that chose a job's nodes, and why each other node of its partition was not chosen. */
#ifndef SCHED_TRACE_NODES_H
#define SCHED_TRACE_NODES_H

#include "sched/backfill/observer.h"
#include "sched/trace/facts.h"

/* Call this from sch_observer.placed. It runs searches of its own, so the rest of the slice is worthless. RULE is
 * TRACE_NONE unless something other than node selection has decided. */
void sch__trace_nodes(struct sch_cycle *c, const struct sch_placement *p,
		      const struct sch_observed_search *search, enum mu_trace_cause rule,
		      struct sch_facts *facts);

#endif
