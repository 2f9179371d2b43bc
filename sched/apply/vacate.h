/* sched/apply/vacate.h: takes a partition that is being deleted out of the lists of jobs that have others. */
#ifndef SCHED_APPLY_VACATE_H
#define SCHED_APPLY_VACATE_H

#include "sched/record/state.h"

/* Returns 0 once no job refers to P. Returns MU_EBUSY, with EV's error set and nothing changed, if a job runs in P, has
 * no other partition or is completing, or if very many jobs list it. Visits each job once unless none refers to P. */
int sch__partition_vacate(struct sch_ev *ev, const struct sch_part *p);

#endif
