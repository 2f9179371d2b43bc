/* sched/backfill/quota_first.h: the jobs that fit on their homes go before the queue.
 *
 * They start and preempt in the usual way (visit.h), with other rights (rights.h). They go by their standing, and then in
 * the order of the queue, with its tiers. A class sleeps once its least job finds no room (witness.h), so the length of the queue
 * does not matter. Whatever does not start here is an ordinary job in the queue. */
#ifndef SCHED_BACKFILL_QUOTA_FIRST_H
#define SCHED_BACKFILL_QUOTA_FIRST_H

#include "sched/backfill/preview.h"

/* False if the slice must end here: it is used up, or it ends running jobs. That changes what their accounts may reclaim,
 * which only the next slice sees. HAS_NEWS is false if nothing has changed for the queued jobs since their last turn. */
bool sch__serve_within_quotas(struct sch_cycle *c, bool has_news);
/* False if the account of JOB has no room for any job, and runs none that JOB may preempt. */
bool sch__may_go_first(struct sch_cycle *c, const struct sch_job *job);

#endif
