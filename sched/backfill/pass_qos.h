/* sched/backfill/pass_qos.h: moves a pending job among the QOS of its list (sched/policy/qos_choice.h).
 *
 * A move changes the job's priority and whom it may preempt. So the job does not start in the same cycle: the move
 * makes the next cycle due. Both functions return true if they moved J, and do nothing for a job with one QOS. */
#ifndef SCHED_BACKFILL_PASS_QOS_H
#define SCHED_BACKFILL_PASS_QOS_H

#include "sched/backfill/pass.h"

struct sch_demand;

/* To the first QOS whose limits allow J's request now. */
bool sch__pass_move_to_best_qos(struct sch_pass *p, const struct sch_lane *l, const struct sch_job *j);
/* J would hold DEMAND, which is more than it requested and too much for its QOS: to the next one that allows it. */
bool sch__pass_move_to_next_qos(struct sch_pass *p, const struct sch_lane *l, const struct sch_job *j,
				const struct sch_demand *demand);

#endif
