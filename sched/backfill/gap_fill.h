/* sched/backfill/gap_fill.h: lets a preemptible job use nodes that are planned for the jobs that may preempt it.
 *
 * A plan *yields* to a job if its own job will requeue that one when its time has come, without a grace time. A job
 * that does not fit beside the plans may use the nodes on which all plans ahead of it yield, and then need not respect
 * these plans. They stand all the same; see sch__holds_after_preemption. A job that preemption would cancel waits. */
#ifndef SCHED_BACKFILL_GAP_FILL_H
#define SCHED_BACKFILL_GAP_FILL_H

#include "sched/select/timeline.h"

/* Whether plans can yield to JOB in PART at all. */
bool sch__is_gap_filler(const struct sch_state *st, const struct sch_job *job, const struct sch_part *part);
/* Keeps of NODES those that JOB may use in PART from now for LENGTH_USEC, beside PLANS. False if no plan yields on any of
 * them. The caller checks that the job may be requeued, and looks for nodes with SCH_SEE_CLAIMS. JOB need not be queued. */
bool sch__gap_nodes(struct sch_line *line, const struct sch_job *job, const struct sch_part *part,
		    int64_t length_usec, enum sch_plans_seen plans, struct mu_bits *nodes);

#endif
