/* sched/policy/jobcomp.h: the cursor of JobCompType in the cluster row. log/ctld/site/jobcomp.h delivers the records. */
#ifndef SCHED_POLICY_JOBCOMP_H
#define SCHED_POLICY_JOBCOMP_H

#include "sched/record/state.h"

/* After the configuration or the level has changed: starts the cursor at this entry, or removes it. */
void sch__jobcomp_configure(struct sch_ev *ev);

/* Applies a CompletionsLogged event. 0, or MU_EVOID if it would move the cursor back or there is none. */
int sch__jobcomp_advance(struct sch_ev *ev);

#endif
