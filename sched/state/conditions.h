/* sched/state/conditions.h: the conditions of a node's GPUs and links, as its agent last registered them.
 *
 * The list is empty below feature version 9, and for agents of 0.7.0. The hold (gpu_hold.h) does not depend on it.
 * sched/job/gpu_faults.h decides when a condition drains its node. Results borrow from the row. */
#ifndef SCHED_STATE_CONDITIONS_H
#define SCHED_STATE_CONDITIONS_H

#include "sched/record/state.h"

/* The oldest condition that keeps jobs away, or NULL. */
const Mu__NodeCondition *sch__condition(const Mu__NodeRow *row);
/* The same among those of KIND. */
const Mu__NodeCondition *sch__condition_of(const Mu__NodeRow *row, Mu__ConditionKind kind);
/* The same among those that will not end by themselves. */
const Mu__NodeCondition *sch__lasting_condition(const Mu__NodeRow *row);
/* The same among those of them that are about a link. */
const Mu__NodeCondition *sch__lasting_link_condition(const Mu__NodeRow *row);

/* Whether so many nodes share the trouble of this one that it is only held. */
bool sch__condition_is_common(const Mu__NodeRow *row);
/* The name of the condition for which Muster has drained the node. NULL once an operator has taken over. */
const char *sch__drained_for(const Mu__NodeRow *row);

/* Replaces the conditions of ROW by copies of the first MU_NODE_CONDITIONS_MAX of REPORTED.
 * One that the row already has keeps its start. The caller touches the node. */
void sch__conditions_set(struct sch_ev *ev, Mu__NodeRow *row, Mu__NodeCondition *const *reported,
			 size_t count);

#endif
