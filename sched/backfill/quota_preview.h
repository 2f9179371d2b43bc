/* sched/backfill/quota_preview.h: where, and with which rights, one job would be served before the queue. */
#ifndef SCHED_BACKFILL_QUOTA_PREVIEW_H
#define SCHED_BACKFILL_QUOTA_PREVIEW_H

#include "sched/backfill/preview.h"

/* The partitions of JOB in the order in which it tries them. Returns their number. */
uint32_t sch__partitions_by_tier(const struct sch_state *st, const struct sch_job *job,
				 const struct sch_part *ret[SCH_PARTS_PER_JOB]);
/* The rights with which JOB is served first in PART. */
struct sch_rights sch__best_rights(struct sch_cycle *c, const struct sch_job *job,
				   const struct sch_part *part);
/* As sch__preview_start, with the rights that its quota gives JOB, which need not be queued. */
struct sch_preview sch__preview_within_quota(struct sch_cycle *c, const struct sch_job *job,
					     const struct sch_part *part);

#endif
