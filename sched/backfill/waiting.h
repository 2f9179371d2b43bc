/* sched/backfill/waiting.h: what a job that cannot start means for the jobs behind it.
 *
 * A job that waits for nodes blocks its partition, unless it names its nodes or a reservation. With backfill that only
 * turns the reason of later jobs from Resources into Priority. Without it, the nodes are kept from them. */
#ifndef SCHED_BACKFILL_WAITING_H
#define SCHED_BACKFILL_WAITING_H

#include "sched/backfill/cycle.h"

/* Whether a job ahead waits for nodes that REQUEST could use. */
bool sch__waits_behind(const struct sch_cycle *c, const struct sch_request *request);
/* JOB, the one being visited, or one of its components, waits for the nodes of REQUEST in RESV. */
void sch__wait_for_nodes(struct sch_cycle *c, const struct sch_job *job, const struct sch_request *request,
			 const struct sch_resv *resv);
/* The head of Q is pending for REASON, which is not about nodes. For backfill, see limit_guard.h.
 * Without, assoc_limit_stop makes it block Q. */
void sch__wait_for_limit(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job,
			 uint32_t reason);

static inline bool sch__is_about_nodes(uint32_t reason)
{
	return reason == REASON_Resources || reason == REASON_Priority;
}

/* Does for the jobs behind JOB what its visit would, which would leave it waiting in Q for REASON. */
void sch__pass_waiting_job(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job,
			   uint32_t reason);
/* The same for the head of Q, whose row has what the last cycle found. Advances the walk, past its class if that may sleep. */
void sch__recall_head(struct sch_cycle *c, struct sch_queue *q);
/* Restores what earlier slices of this cycle knew of the jobs before c->at. */
void sch__recall_slices(struct sch_cycle *c);

#endif
