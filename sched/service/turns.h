/* sched/service/turns.h: the steps that give replicas their successors, one at a time. */
#ifndef SCHED_SERVICE_TURNS_H
#define SCHED_SERVICE_TURNS_H

#include "sched/service/review.h"

/* Finds the listed replicas that need a successor now. The other steps of this file rely on it. */
void sch__plan_turns(struct sch_review *r);
void sch__withdraw_surplus(struct sch_review *r);
/* Withdraws a replica whose time is up, even without a successor. */
void sch__withdraw_expired(struct sch_review *r);
/* Adds replicas, or stops those that are not ready and not needed. */
void sch__adjust_count(struct sch_review *r);
/* Withdraws a replica before its successor has started, if that could then start. */
void sch__make_room(struct sch_review *r);

#endif
