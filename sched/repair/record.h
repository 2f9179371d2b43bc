/* sched/repair/record.h: stores the moves of a node's tests and repairs (proto/value/repair_moves.def).
 *
 * Most come from the leader's RepairsDecided. A fault, a boot and an operator's resume move the node within their own event,
 * so that no job starts on it in between. */
#ifndef SCHED_REPAIR_RECORD_H
#define SCHED_REPAIR_RECORD_H

#include "sched/record/state.h"

/* N has registered. HAS_BOOTED: with a new boot. WAS_OFF: it was powered down, or powering up. */
void sch__repair_registered(struct sch_ev *ev, struct sch_node *n, bool has_booted, bool was_off);

/* Admission of an operator's resume of N, which may be NULL. One that is already in flight leaves the repair as it is. */
int sch__repair_check_resume(const struct sch_node *n, struct mu_err *err);

/* Call this before an operator's resume is applied to N. */
void sch__repair_resumed(struct sch_ev *ev, struct sch_node *n);

#endif
