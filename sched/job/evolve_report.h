/* sched/job/evolve_report.h: the bound on the steps that nodes report. */
#ifndef SCHED_JOB_EVOLVE_REPORT_H
#define SCHED_JOB_EVOLVE_REPORT_H

#include "sched/record/state.h"

/* 0 if that run of J has room for COUNT more steps; otherwise MU_ELIMIT, with the error in EV. */
int sch__steps_check(struct sch_ev *ev, const struct sch_job *j, uint32_t attempt, size_t count);

#endif
