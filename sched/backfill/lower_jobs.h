/* sched/backfill/lower_jobs.h: the rights of a job that would start by PreemptType if nobody had borrowed.
 *
 * It fits on its homes without the borrowers and the jobs of its account that it may preempt. It may reclaim and preempt at once. */
#ifndef SCHED_BACKFILL_LOWER_JOBS_H
#define SCHED_BACKFILL_LOWER_JOBS_H

#include "sched/backfill/cycle.h"

/* Whether JOB may end a job in PART that it cannot reclaim. */
bool sch__has_lower_jobs(struct sch_cycle *c, const struct sch_job *job, const struct sch_part *part);
/* Whether it may, and is within its quota as in OPTION without those jobs. */
bool sch__fits_in_place_of_lower(struct sch_cycle *c, const struct sch_job *job, const struct sch_part *part,
				 const struct sch_quota_option *option);

#endif
