/* sched/backfill/qos_move.h: moves a pending job among the QOS of its list (sched/policy/qos_choice.h).
 *
 * A move changes the job's priority and whom it may preempt. So the job does not start in the same cycle: the move
 * makes the next cycle due. */
#ifndef SCHED_BACKFILL_QOS_MOVE_H
#define SCHED_BACKFILL_QOS_MOVE_H

#include "sched/backfill/cycle.h"

/* To the first QOS whose limits allow J now. True if J was in another. */
bool sch__move_to_best_qos(struct sch_cycle *c, const struct sch_queue *q, const struct sch_job *j);

#endif
