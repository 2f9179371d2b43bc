/* sched/backfill/quota_turn.h: keeps the order of the queue among the jobs of one quota.
 *
 * A wide job comes within its quota only when enough of its account's jobs have ended. Smaller ones behind it could keep
 * that from ever happening. So the first job of a leaf that waits for room in the quota has a turn: the time at which the
 * running jobs will have left it enough. A job behind it starts only if it ends by then, or leaves it that room. This is
 * what backfill would do on a cluster of the quota's size. */
#ifndef SCHED_BACKFILL_QUOTA_TURN_H
#define SCHED_BACKFILL_QUOTA_TURN_H

#include "sched/backfill/cycle.h"
#include "sched/policy/quota_ledger.h"

/* Whether JOB, if it held LOAD in PART until END_USEC, would delay the turn of a job ahead. */
bool sch__delays_turn(struct sch_cycle *c, const struct sch_job *job, const struct sch_part *part,
		      const struct sch_quota_load *load, int64_t end_usec);

/* The same for the least that JOB, which is not heterogeneous, could hold from now. While a wide job waits for its turn,
 * nodes stay idle on which thousands of jobs would fit, and this saves selecting nodes for each. False without quotas. */
bool sch__waits_behind_turn(struct sch_cycle *c, const struct sch_job *job, const struct sch_part *part);

/* Whether a job that has had the turn in this slice now waits for something else, such as a limit that a start has used up. */
bool sch__turn_has_lapsed(struct sch_cycle *c);

#endif
