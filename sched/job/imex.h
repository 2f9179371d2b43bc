/* sched/job/imex.h: IMEX channels, which separate the jobs of a multi-node NVLink domain. */
#ifndef SCHED_JOB_IMEX_H
#define SCHED_JOB_IMEX_H

#include "sched/record/state.h"

/* Gives J, which starts, the lowest channel that no other job has, if it has GPUs. Components share one, and
 * channel 0 is left to the administrator. */
void sch__imex_assign(struct sch_state *st, struct sch_job *j);

#endif
