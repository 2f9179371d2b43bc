/* sched/backfill/lower_jobs.h: the rights of a job that would start by PreemptType if nobody had borrowed.
 *
 * The jobs of its account that it may preempt do not count against its quota. It may reclaim and preempt at once, if its
 * account is then within the quota. */
#ifndef SCHED_BACKFILL_LOWER_JOBS_H
#define SCHED_BACKFILL_LOWER_JOBS_H

#include "sched/backfill/cycle.h"

/* Whether JOB may end a job in PART that it cannot reclaim. */
bool sch__has_lower_jobs(struct sch_cycle *c, const struct sch_job *job, const struct sch_part *part);
/* Whether it may, and is within its quota as in OPTION without those jobs. */
bool sch__fits_in_place_of_lower(struct sch_cycle *c, const struct sch_job *job, const struct sch_part *part,
				 const struct sch_quota_option *option);
/* The rights of such a job. It tries SCH_LOWER_JOBS first, with which it takes no more than any job may, and then
 * SCH_BORROWING_AND_LOWER_JOBS. */
struct sch_rights sch__rights_in_place_of_lower(const struct sch_quota_option *option,
						enum sch_victim_kind victims);

#endif
