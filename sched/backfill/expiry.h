/* sched/backfill/expiry.h: what a cycle decides because time has run out: silent nodes are lost, and jobs are stopped at
 * their limits and deadlines. What does not fit into one slice stays due, and follows in the next. */
#ifndef SCHED_BACKFILL_EXPIRY_H
#define SCHED_BACKFILL_EXPIRY_H

#include "sched/backfill/cycle.h"

void sch__decide_expiries(struct sch_cycle *c);

#endif
