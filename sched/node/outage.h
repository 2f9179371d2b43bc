/* sched/node/outage.h: time that must not count against nodes and jobs, because the controllers could not hear the
 * nodes or because their clock stepped. The leader measures it: see log/ctld/watch/silence.h. */
#ifndef SCHED_NODE_OUTAGE_H
#define SCHED_NODE_OUTAGE_H

#include "sched/record/state.h"

/* Log time has advanced from BEFORE_USEC. A gap of weeks may be a wrong clock, so it suspends retention for a while. */
void sch__outage_note_gap(struct sch_state *st, int64_t before_usec);
int sch__evolve_timeouts_extended(struct sch_ev *ev);

#endif
