/* sched/service/places.h: which replica gets a place that another one has freed, and how long the service keeps it.
 *
 * sched/job/replica_end.h stores the places, and sched/backfill/services.h keeps other jobs off them. */
#ifndef SCHED_SERVICE_PLACES_H
#define SCHED_SERVICE_PLACES_H

#include "sched/service/review.h"

/* Whether SERVICE has no ready replica, and its script has never worked or has just failed. A new script then goes first. */
bool sch__is_broken(const struct sch_state *st, const struct sch_job *service);
/* Stores in RET, for each place of SERVICE, the pending replica that gets it, or NULL. */
void sch__place_takers(const struct sch_state *st, const struct sch_job *service, const struct sch_job **ret);
/* Gives up the places that have expired, or that no replica needs. */
void sch__give_up_places(struct sch_review *r);

#endif
