/* sched/backfill/pass_qos.h: moves a pending job among the QOS of its list (sched/policy/qos_choice.h).
 *
 * A move changes the job's priority and whom it may preempt. So the job does not start in the same cycle: the move
 * makes the next cycle due. */
#ifndef SCHED_BACKFILL_PASS_QOS_H
#define SCHED_BACKFILL_PASS_QOS_H

#include "sched/backfill/pass.h"

/* To the first QOS whose limits allow J now. True if J was in another. */
bool sch__pass_move_to_best_qos(struct sch_pass *p, const struct sch_lane *l, const struct sch_job *j);

#endif
