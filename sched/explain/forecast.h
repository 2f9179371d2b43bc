/* sched/explain/forecast.h: what a forecast (sched/forecast.h) has recorded of each job, for the explanation of a wait. */
#ifndef SCHED_EXPLAIN_FORECAST_H
#define SCHED_EXPLAIN_FORECAST_H

#include "sched/forecast.h"
#include "sched/record/state.h"

/* The present run of a job or task, or the next one if it was pending. */
struct sch_forecast_run {
	bool was_pending, is_rough, misses_deadline;
	bool is_within_quota; /* at its start */
	uint32_t order;	      /* of the simulated starts, from 1; 0: it was not simulated */
	uint32_t
	    last_reason; /* for which the scheduler refused it last; REASON_None if it started once it was eligible */
	uint32_t preempted_by;
	uint32_t cpus;
	int64_t eligible_usec;
	int64_t end_usec;  /* 0: unknown */
	Mu__TaskPlan plan; /* its start, with nodes if those are known */
	char *partition, *qos;
};

/* Of JOB, or of its task with the index *TASK. Never NULL: all zeros if FORECAST, which may be NULL, knows nothing. */
const struct sch_forecast_run *sch__forecast_run(const struct sch_forecast *forecast,
						 const struct sch_job *job, const uint32_t *task);
/* The same for the job or task at whose start the forecast was to stop. */
const struct sch_forecast_run *sch__forecast_awaited(const struct sch_forecast *forecast);
/* The same for the task at POSITION among those that wait in the record ID; NULL after the last that is known. */
const struct sch_forecast_run *sch__forecast_task(const struct sch_forecast *forecast, uint32_t id,
						  uint32_t position);

#endif
