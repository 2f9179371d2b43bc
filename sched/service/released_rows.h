/* sched/service/released_rows.h: the rows of 0.7.0 have no places, revisions or conditions, and its replicas report neither load
 * nor connections. Until the cluster adopts the next feature version, the controller leaves out the steps that need them. */
#ifndef SCHED_SERVICE_RELEASED_ROWS_H
#define SCHED_SERVICE_RELEASED_ROWS_H

#include "sched/record/state.h"

static inline bool sch__service_rows_are_complete(const struct sch_state *st)
{
	return sch__since(st, SCH_LEVEL_SERVICE_OBJECTS);
}

#endif
