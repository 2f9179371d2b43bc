/* sched/job/depend_cycle.h: finds circular dependencies. */
#ifndef SCHED_JOB_DEPEND_CYCLE_H
#define SCHED_JOB_DEPEND_CYCLE_H

#include "sched/record/state.h"

/* Whether J would wait for itself, directly or through others, with the dependency TEXT.
 *
 * From SCH_LEVEL_DEPENDENCY_ROWS on the search is bounded, and is charged to the entry's budget. It misses a cycle only
 * if thousands of dependencies lead to J and thousands more lead away from the jobs in TEXT. */
bool sch__depends_ring(struct sch_ev *ev, const struct sch_job *j, const char *text);

#endif
