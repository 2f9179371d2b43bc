/* sched/service/turns.h: the steps that give replicas their successors, one at a time. */
#ifndef SCHED_SERVICE_TURNS_H
#define SCHED_SERVICE_TURNS_H

#include "sched/service/review.h"

/* Finds the listed replicas that need a successor now. The other steps of this file rely on it. */
void sch__plan_turns(struct sch_review *r);
/* Stops the replicas that are no longer ready, once they have successors or have had their time to recover. */
void sch__stop_lapsed(struct sch_review *r);
void sch__withdraw_surplus(struct sch_review *r);
/* Withdraws a replica whose time is up, even without a successor. */
void sch__withdraw_expired(struct sch_review *r);
/* Adds replicas, or stops those that are not ready and not needed. */
void sch__adjust_count(struct sch_review *r);
/* Withdraws a replica before its successor has started, if that could then start. */
void sch__make_room(struct sch_review *r);
/* Whether a replica is leaving, or its place is kept. This has a bound. */
bool sch__is_making_room(const struct sch_review *r);
/* When the lapsed REPLICA has had its chance to recover, so that a successor may have its room. */
int64_t sch__recovery_end_usec(const struct sch_review *r, const struct sch_replica *replica);

#endif
