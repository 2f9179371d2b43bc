/* sched/fault/node_verdict.h: stores a logged NodeVerdict (verdict.h) in the row of its node.
 *
 * Many reports can be in flight at once, so the failures and the drains are counted here, against the verdict's bounds. */
#ifndef SCHED_FAULT_NODE_VERDICT_H
#define SCHED_FAULT_NODE_VERDICT_H

#include "sched/record/state.h"

/* VERDICT is from a report about J. One for an unknown node does nothing. */
void sch__verdict_store(struct sch_ev *ev, const struct sch_job *j, const Mu__NodeVerdict *verdict);

/* Ends the series of failures of N, and any suspicion. Also due at the review_usec of N. */
void sch__suspicion_end(struct sch_state *st, struct sch_node *n);

#endif
