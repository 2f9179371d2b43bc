/* sched/trace/victims.h: why some running jobs were preempted, and why the others were spared. */
#ifndef SCHED_TRACE_VICTIMS_H
#define SCHED_TRACE_VICTIMS_H

#include "sched/backfill/observer.h"
#include "sched/trace/facts.h"

/* What sch_observer.found_victims has reported, as far as it outlives the search. */
struct sch_found_victims {
	struct sch_preemptor who; /* the first component */
	struct sch_rights rights;
	const struct sch_victim_list *list;
	struct mu_bits requested, allowed; /* nodes, of all components */
	struct sch_victims victims;
};

/* Call this when the victims have been preempted, and before the next search. */
void sch__trace_victims(struct sch_cycle *c, const struct sch_found_victims *found, struct sch_facts *facts);

#endif
