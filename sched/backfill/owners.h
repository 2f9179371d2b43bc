/* sched/backfill/owners.h: the jobs within their account's quota go before the queue, and reclaim what they need.
 *
 * They start and preempt in the usual way (visit.h). Only their scope differs: they respect no plan but claims, and their
 * victims are borrowing jobs (reclaim.h). There are three rounds, each in the order of the queue:
 *
 * 1. jobs within the quota of their own leaf;
 * 2. jobs within the quota of a holder further up, which borrow from their siblings before anybody else can;
 * 3. jobs that refuse to borrow, and are within it because they count first; they take only their own account's jobs.
 *
 * Only accounts with some quota left are looked at, and each only until a bounded number of its jobs has failed. */
#ifndef SCHED_BACKFILL_OWNERS_H
#define SCHED_BACKFILL_OWNERS_H

#include "sched/backfill/cycle.h"

/* Charges the ledger with the claims in the state, and drops those on nodes that are out of service. Call this once for
 * each slice, before anything starts. */
void sch__owners_open(struct sch_cycle *c);

/* Runs in every slice, before the queues are walked. False if the slice must end here: it is used up, or its decisions
 * can let further jobs reclaim, which must happen before a borrower starts. */
bool sch__serve_owners(struct sch_cycle *c);

/* Drops the plans of the jobs that a quota keeps waiting. If that were left to their visits, such a plan would keep out
 * the jobs ahead of it, and then leave its nodes to those behind. Call this before the queues are walked. */
void sch__drop_refused_plans(struct sch_cycle *c);

#endif
