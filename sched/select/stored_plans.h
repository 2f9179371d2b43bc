/* sched/select/stored_plans.h: puts the plans of the rows on a timeline. The timeline cache keeps them in the form that this needs,
 * so a slice works out only those that have changed. */
#ifndef SCHED_SELECT_STORED_PLANS_H
#define SCHED_SELECT_STORED_PLANS_H

#include "sched/select/timeline.h"

/* Call this right after sch__line_init. */
void sch__line_load_plans(struct sch_line *line);

#endif
