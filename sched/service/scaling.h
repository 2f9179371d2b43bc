/* sched/service/scaling.h: the step that follows the load.
 *
 * A service needs its replicas' total load, divided by the target and rounded up. It grows to that at once. It shrinks only after
 * the delay, and only to the most that it has needed in that time. */
#ifndef SCHED_SERVICE_SCALING_H
#define SCHED_SERVICE_SCALING_H

#include "sched/service/review.h"

void sch__follow_load(struct sch_review *r);

#endif
