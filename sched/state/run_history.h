/* sched/state/run_history.h: how long each user's last 20 jobs of each size ran. Only the responsive policy keeps and
 * reads it. The size of a job is its number of GPUs, or else of CPUs, rounded down to a power of two. */
#ifndef SCHED_STATE_RUN_HISTORY_H
#define SCHED_STATE_RUN_HISTORY_H

#include "sched/record/state.h"

/* A longer run counts as this long. */
enum { SCH_LONG_RUN_SEC = 86400 };
/* A time limit from here on says nothing about a job's run time. Users who ask for one or two days often mean it. */
enum { SCH_LONG_LIMIT_SEC = 3 * 86400 };

static inline bool sch__has_long_limit(const struct sch_job *job)
{
	return job->time_limit_sec <= 0 || job->time_limit_sec >= SCH_LONG_LIMIT_SEC;
}

/* The run of JOB has just ended. It counts unless the job was interrupted or will run again. */
void sch__run_history_add(struct sch_state *st, const struct sch_job *job);
/* The mean time of the recent runs that are like JOB; 0 if there are none. */
uint32_t sch__run_history_mean_sec(const struct sch_state *st, const struct sch_job *job);

#endif
