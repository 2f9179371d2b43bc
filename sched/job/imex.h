/* sched/job/imex.h: IMEX channels, which separate the jobs of a multi-node NVLink domain. */
#ifndef SCHED_JOB_IMEX_H
#define SCHED_JOB_IMEX_H

#include "sched/record/state.h"

/* Gives J, which starts, the lowest channel that no other job has, if it has GPUs. Components share one, and
 * channel 0 is left to the administrator. If J asks for it, each of its segments in T gets a channel instead.
 * Call it before J's nodes are held. */
void sch__imex_assign(struct sch_ev *ev, struct sch_job *j, const struct sch_topology *t);

#endif
