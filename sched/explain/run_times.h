/* sched/explain/run_times.h: how long a job is likely to run, by the recent jobs of its user, else its account, else all. */
#ifndef SCHED_EXPLAIN_RUN_TIMES_H
#define SCHED_EXPLAIN_RUN_TIMES_H

#include "sched/forecast.h"
#include "sched/record/state.h"

/* The whole length of JOB, which has run for RAN_SEC, within its time limit; negative if there is no telling. */
int64_t sch__likely_run_sec(const struct sch_run_times *times, const struct sch_job *job, int64_t ran_sec,
			    uint32_t percentile);
/* As StartForecast.basis. TIMES may be NULL. */
const char *sch__run_time_basis(const struct sch_run_times *times, const struct sch_job *job);

#endif
