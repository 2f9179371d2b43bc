/* sched/backfill/quota_preview.h: where, and with which rights, one job would be served before the queue. */
#ifndef SCHED_BACKFILL_QUOTA_PREVIEW_H
#define SCHED_BACKFILL_QUOTA_PREVIEW_H

#include "sched/backfill/preview.h"

/* The partitions of JOB in the order in which it tries them. Returns their number. */
uint32_t sch__partitions_by_tier(const struct sch_state *st, const struct sch_job *job,
				 const struct sch_part *ret[SCH_PARTS_PER_JOB]);
/* As sch__ledger_options. A job that asks for nothing with a quota counts too, if it can only run on nodes that have such. */
size_t sch__quota_options(struct sch_cycle *c, const struct sch_job *job, const struct sch_part *part,
			  struct sch_quota_option *ret);
/* False if the amounts rule out that JOB has that KIND of standing in PART with OPTION. */
bool sch__rights_of_kind(struct sch_cycle *c, const struct sch_job *job, const struct sch_part *part,
			 const struct sch_quota_option *option, enum sch_standing_kind kind,
			 struct sch_rights *ret);
/* The rights with which JOB is tried first in PART. */
struct sch_rights sch__best_rights(struct sch_cycle *c, const struct sch_job *job,
				   const struct sch_part *part);
/* As sch__preview_start, with each standing up to LAST that its quota gives JOB, which need not be queued. */
struct sch_preview sch__preview_within_quota(struct sch_cycle *c, const struct sch_job *job,
					     const struct sch_part *part, enum sch_standing_kind last);

#endif
