/* sched/job/evolve_service.h: applies the scheduler's decisions about services. */
#ifndef SCHED_JOB_EVOLVE_SERVICE_H
#define SCHED_JOB_EVOLVE_SERVICE_H

#include "sched/record/state.h"

/* A cycle turns to no further service once it has so many actions, and so another cycle follows. */
enum { SCH_SERVICE_ACTIONS_MAX = 256 };

/* Skips an action whose job has changed so that it no longer fits. True if another cycle must follow. */
bool sch__services_decided(struct sch_ev *ev, const Mu__Decided *d);

#endif
