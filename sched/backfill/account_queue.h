/* sched/backfill/account_queue.h: walks the pending jobs under some quotas in the order of the queue, without a look at
 * any other job. It merges the lists of their associations (sch_quota_tree.queued). */
#ifndef SCHED_BACKFILL_ACCOUNT_QUEUE_H
#define SCHED_BACKFILL_ACCOUNT_QUEUE_H

#include "sched/backfill/cycle.h"
#include "sched/state/account_quota.h"

/* The place in the list of one association. */
struct sch_account_cursor {
	const struct sch_job *job;
	const struct sch_quota_holder *home;
	uint8_t key[SCH_QUOTA_QUEUE_KEY];
	uint32_t misses; /* for the caller */
};

/* Set JOBS, and zero the rest. */
struct sch_account_queue {
	const struct mu_map *jobs;
	struct sch_list heap;
};

/* The associations of the accounts that have jobs in JOBS, as one list for each holder, by its index. */
struct sch_list *sch__accounts_by_home(struct sch_cycle *c, const struct mu_map *jobs);
/* Adds the jobs of ACCOUNTS, which is the list of HOME. Costs a search for each association that has any. */
void sch__account_queue_add(struct sch_cycle *c, struct sch_account_queue *queue,
			    const struct sch_quota_holder *home, const struct sch_list *accounts);

/* The cursor that has the next job; NULL at the end. */
struct sch_account_cursor *sch__account_queue_head(const struct sch_account_queue *queue);
void sch__account_queue_advance(struct sch_account_queue *queue);
/* Leaves out the head's job and all further jobs of its association. */
void sch__account_queue_skip(struct sch_account_queue *queue);

#endif
