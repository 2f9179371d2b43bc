/* sched/backfill/quota_first.h: the jobs that fit on their homes go before the queue.
 *
 * They start and preempt in the usual way (visit.h), with other rights (rights.h). They go by their standing, and then in
 * the order of the queue, with its tiers. Only accounts with room are looked at, through the state's index of pending jobs by association.
 * Whatever does not start here is an ordinary job in the queue.
 *
 * One *round* over those jobs can take several slices. Each slice offers the idle resources to all of them again, but looks for
 * victims only from the cursor on, and for new jobs. Once the round is over, the cycle walks its queues. It begins another round
 * whenever anything but its own slices has been logged. */
#ifndef SCHED_BACKFILL_QUOTA_FIRST_H
#define SCHED_BACKFILL_QUOTA_FIRST_H

#include "sched/backfill/preview.h"

/* False if the slice must end here: it is used up, or it ends running jobs. That changes what their accounts may reclaim,
 * which only the next slice sees. HAS_NEWS is false if nothing has changed for the queued jobs since the last cycle. */
bool sch__serve_within_quotas(struct sch_cycle *c, bool has_news);
/* False if the account of JOB has no room for any job, and runs none that JOB may preempt. */
bool sch__may_go_first(struct sch_cycle *c, const struct sch_job *job);

/* The cursor follows the places of the queues in Decided.seen, because every feature version hands that list on. */
enum { SCH_QUOTA_CURSOR_WORDS = 5 };
void sch__write_quota_cursor(const struct sch_cycle *c, Mu__Decided *decision);

#endif
