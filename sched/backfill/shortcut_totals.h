/* sched/backfill/shortcut_totals.h: rules out that a job starts by comparing it with totals, without looking for nodes.
 *
 * The free resources of a partition are added up for each size class: as they are, beside the plans ahead, in the gaps
 * before plans that yield, and without the jobs that may be preempted. All are upper bounds, so a job that they rule out
 * would not have started. While the shortcuts are off, they rule out nothing. */
#ifndef SCHED_BACKFILL_SHORTCUT_TOTALS_H
#define SCHED_BACKFILL_SHORTCUT_TOTALS_H

#include "sched/backfill/cycle.h"

/* False if JOB, which the cycle is visiting, cannot start now on the available nodes of Q outside reservations. */
bool sch__may_fit_now(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job,
		      const struct sch_minimum *least, int64_t length_usec);
/* The same for the gaps of gap_fill.h. */
bool sch__may_fill_gap(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job,
		       const struct sch_minimum *least);
/* False if preempting VICTIMS cannot make room for JOB in Q. */
bool sch__may_preempt(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job,
		      enum sch_victim_kind victims, const struct sch_minimum *least);
/* The nodes on which it could make room for REQUEST; NULL: any. Do not call this in a trial. */
const struct mu_bits *sch__room_without(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job,
					enum sch_victim_kind victims, const struct sch_request *request);
/* False if JOB, which goes first, finds no free nodes in Q. */
bool sch__may_start_within_quota(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job);

/* False if JOB, the head of Q, would find no nodes now even without the plans behind it. */
bool sch__may_have_free_nodes(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job);
/* True if JOB, the head of Q, cannot start, preempt or get a plan. Never true for the first SCH_FULL_VISITS jobs of a
 * partition, whose pending reasons are kept current. */
bool sch__totals_rule_out(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job);
/* The same for all jobs behind the one that Q has just passed, wherever they are. */
bool sch__totals_rule_out_rest(struct sch_cycle *c, struct sch_queue *q);

void sch__totals_done(struct sch_cycle *c);

#endif
