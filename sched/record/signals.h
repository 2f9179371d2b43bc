/* sched/record/signals.h: the signals that the nodes of a run are to deliver.
 *
 * Orders are derived from state, and a node may miss any number of states. So a run keeps its last
 * SCH_EARLIER_SIGNALS_MAX signals beside the newest, and each node delivers those that it has not seen. */
#ifndef SCHED_RECORD_SIGNALS_H
#define SCHED_RECORD_SIGNALS_H

#include "sched/record/state.h"

enum { SCH_EARLIER_SIGNALS_MAX = 255 };

/* STEP is NULL for the whole job. The caller touches the job. */
void sch__signal_send(struct sch_ev *ev, struct sch_run *run, uint32_t number, uint32_t flags,
		      const uint32_t *step);
/* Appends a copy of SENT to the earlier signals, and drops the oldest if they are too many. */
void sch__signal_keep(struct sch_state *st, struct sch_run *run, const Mu__RunSignal *sent);
void sch__signals_free(struct sch_state *st, struct sch_run *run);

#endif
