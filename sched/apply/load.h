/* sched/apply/load.h: what load.c offers beside the functions of sched/sched.h. */
#ifndef SCHED_APPLY_LOAD_H
#define SCHED_APPLY_LOAD_H

#include "sched/record/state.h"

/* Derives the resource request of J, which has just been loaded. The partitions must be loaded. */
void sch__load_shape(struct sch_state *st, struct sch_job *j);

#endif
