/* sched/policy/released_uncounted.h: the jobs on GPU nodes that hold no TRES with a quota, for released_victims.h. Frozen.
 *
 * They can keep an owner from its GPUs. In an account without a quota, all of them are borrowing. In another, those with
 * shards or MPS units are, while those shares and the account's whole GPUs add up to more than its quota.
 *
 * The state has no index of them. The first question about an account's shares costs a look at each running job. */
#ifndef SCHED_POLICY_RELEASED_UNCOUNTED_H
#define SCHED_POLICY_RELEASED_UNCOUNTED_H

#include "sched/policy/quota_ledger.h"

/* If the running JOB is one of them, sets the home of its LOAD, which has no leaf, and what it holds. */
void sch__uncounted_load(const struct sch_ledger *ledger, const struct sch_job *job,
			 struct sch_quota_load *load);
/* Whether JOB, which runs and may be a component, is one of them and is not leaving. If so, stores its own load. */
bool sch__stays_uncounted(const struct sch_ledger *ledger, const struct sch_job *job,
			  struct sch_quota_load *ret);
bool sch__has_gpus_with_quota(const struct sch_ledger *ledger, const struct sch_node *n);
/* Whether a job within the quota of TAKER may reclaim the job with LOAD. */
bool sch__uncounted_is_borrowing(struct sch_ledger *ledger, const struct sch_quota_holder *taker,
				 const struct sch_quota_load *load);

#endif
