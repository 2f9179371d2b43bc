/* sched/repair/readiness.h: what the leader's review asks of a node, and what is checked again when its step is applied. */
#ifndef SCHED_REPAIR_READINESS_H
#define SCHED_REPAIR_READINESS_H

#include "sched/record/state.h"

/* Whether a person or a site's program has drained the node, or Slurm has it. Nothing is then done to it. */
bool sch__repair_is_taken_over(const Mu__NodeRow *row);
/* Whether its agent is there, with a valid registration. */
bool sch__repair_is_present(const Mu__NodeRow *row);
/* Whether it is powered down, or on its way there. */
bool sch__repair_is_off(const Mu__NodeRow *row);
/* What it reports that keeps jobs away, or NULL. */
const char *sch__repair_condition(const Mu__NodeRow *row);
/* Whether it reports a fault of its hardware. GPUs that are starting or cannot be observed are none. */
bool sch__repair_has_fault(const Mu__NodeRow *row);

bool sch__repair_may_repair(const struct sch_node *n);
bool sch__repair_may_test(const struct sch_node *n);
/* Whether it is in service and idle, so that it may have a regular test or be the partner in one. */
bool sch__repair_is_spare(const struct sch_node *n);

/* The record that CAUSE leads to, without a reason, a detail or a job. It borrows from ROW. False if CAUSE does not move the
 * node. */
bool sch__repair_next(const Mu__NodeRow *row, Mu__NodeRepair__Cause cause, Mu__NodeRepair *ret);

#endif
