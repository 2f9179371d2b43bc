/* sched/job/top.h: scontrol top among more jobs than one event can afford. */
#ifndef SCHED_JOB_TOP_H
#define SCHED_JOB_TOP_H

#include "sched/record/state.h"

/* A slice of WORK_TOP; true after the last. */
bool sch__top_slice(struct sch_ev *ev, Mu__WorkRow *row);

#endif
