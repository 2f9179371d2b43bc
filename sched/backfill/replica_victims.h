/* sched/backfill/replica_victims.h: what it costs to preempt a replica.
 *
 * A replica loses no work, but its successor has to start. The last ready one of a service counts as if it lost a week. The replicas
 * that fit their account's quota, the oldest services first, are reclaimed only if no other borrowers will do. */
#ifndef SCHED_BACKFILL_REPLICA_VICTIMS_H
#define SCHED_BACKFILL_REPLICA_VICTIMS_H

#include "sched/backfill/cycle.h"

/* What the running replica JOB counts as losing. */
int64_t sch__replica_loss_usec(const struct sch_state *st, const struct sch_job *job);
/* Whether the running JOB is a replica that fits the quota. The cycle has quotas. */
bool sch__is_serving_within_quota(struct sch_cycle *c, const struct sch_job *job);

#endif
