/* sched/policy/released_homes.h: the rows of 0.7.0 have no homes. Until the cluster adopts the next feature version, the oldest
 * runs get them anew in each slice. */
#ifndef SCHED_POLICY_RELEASED_HOMES_H
#define SCHED_POLICY_RELEASED_HOMES_H

#include "sched/record/state.h"

static inline bool sch__rows_have_homes(const struct sch_state *st)
{
	return sch__since(st, SCH_LEVEL_HOME_NODES);
}

#endif
