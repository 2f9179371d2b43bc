/* sched/backfill/leaving.h: the jobs that are preempted already, and still hold their nodes.
 *
 * They often free more than the job needs for which they go. A search for further victims therefore counts them as gone,
 * at no cost. With quotas so do the jobs that have ended, because an account's next job must not reclaim during an epilog. */
#ifndef SCHED_BACKFILL_LEAVING_H
#define SCHED_BACKFILL_LEAVING_H

#include "sched/backfill/victim_list.h"

/* struct sch_victim: those of the state, then those of this slice. */
const struct sch_list *sch__leaving(struct sch_cycle *c);
/* Calls sch__remove_victim for each. */
void sch__remove_leaving(struct sch_cycle *c, enum sch_removal removal);
/* Adds their nodes to NODES. */
void sch__leaving_nodes(struct sch_cycle *c, struct mu_bits *nodes);
/* When the removed ones on NODES will be gone, or AT_LEAST_USEC if that is later. */
int64_t sch__leaving_gone(struct sch_cycle *c, const struct mu_bits *nodes, int64_t at_least_usec);
/* V, which is not removed, will be gone at its gone_usec. */
void sch__leaving_add(struct sch_cycle *c, struct sch_victim *v);
/* With quotas, the jobs that reach their time limit before a claim on their nodes begins are leaving too, and no longer count
 * in what their account has borrowed. Call this once for each slice, after the claims are charged. */
void sch__find_jobs_left_to_finish(struct sch_cycle *c);

#endif
