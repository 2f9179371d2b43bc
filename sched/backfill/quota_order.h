/* sched/backfill/quota_order.h: an account's jobs get its homes in the order of the queue.
 *
 * A wide job fits on the homes only when enough of the account's safe jobs have ended. Smaller ones behind it could keep that from
 * ever happening. So the first pending job that the homes could hold is the *waiter*, and a job behind it gets no home that the
 * waiter will need before that job ends. It may still borrow elsewhere. This is what backfill would do on a cluster of the quota's
 * size, also for jobs without time limits (sch__plan_binds).
 *
 * The replicas that a service is missing come before all jobs of their tier, except those that might preempt them. */
#ifndef SCHED_BACKFILL_QUOTA_ORDER_H
#define SCHED_BACKFILL_QUOTA_ORDER_H

#include "sched/backfill/cycle.h"
#include "sched/policy/homes.h"

/* Where and when the waiter of a leaf will have room. */
struct sch_awaited_homes {
	bool is_known;
	const struct sch_job *waiter; /* NULL: it will never have room */
	int64_t room_usec;	      /* 0: now */
	struct sch_home_place *place; /* by rank; each has the use of the waiter and of the jobs that stay */
	uint32_t count;
	const struct sch_node *like; /* it also needs SPARE_SHARE of such nodes, which are not bound yet */
	int64_t spare_share;
};

/* A queued replica of a service that is degraded or down. */
struct sch_missing_replica {
	const struct sch_job *job;
	const struct sch_part *part;
	struct sch_rank rank; /* for its account's homes */
};
/* All of those, by their ranks, and then by the age of their services. */
const struct sch_list *sch__missing_replicas(struct sch_cycle *c);
/* What JOB has to leave to the waiter of LEAF if it holds homes in PART until END_USEC; NULL if nothing. A running JOB leaves
 * something only to a waiter that it has passed, or that has a higher tier. */
const struct sch_awaited_homes *sch__awaited_homes(struct sch_cycle *c, const struct sch_quota_holder *leaf,
						   const struct sch_job *job, const struct sch_part *part,
						   int64_t end_usec);
/* Whether PLACE would leave the waiter too little of its node. */
bool sch__is_awaited(const struct sch_awaited_homes *awaited, const struct sch_home_place *place);
/* Whether TENANT, which fits on the homes of its leaf, would delay the waiter. */
bool sch__delays_waiter(const struct sch_cycle *c, const struct sch_awaited_homes *awaited,
			const struct sch_tenant *tenant);

#endif
