/* sched/node/outage.h: time that must not count against nodes and jobs, because the controllers could not hear the
 * nodes or because their clock stepped. The leader measures it: see log/ctld/watch/silence.h. */
#ifndef SCHED_NODE_OUTAGE_H
#define SCHED_NODE_OUTAGE_H

#include "sched/record/state.h"

int sch__evolve_timeouts_extended(struct sch_ev *ev);

#endif
