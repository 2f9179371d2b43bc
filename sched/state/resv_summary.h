/* sched/state/resv_summary.h: what a Tick needs to know of all reservations together, so that it looks at them one by
 * one only when one may change. It is a cache, and is computed again after a change of any reservation's times or
 * nodes. */
#ifndef SCHED_STATE_RESV_SUMMARY_H
#define SCHED_STATE_RESV_SUMMARY_H

#include "sched/state/resv.h"

/* Whether the time may have come for a reservation to begin or end. */
bool sch__resvs_may_be_due(const struct sch_state *st);
/* Whether R has cores or GPUs on nodes that the cluster chose, and may choose again. */
bool sch__resv_parts_may_move(const struct sch_state *st, const struct sch_resv *r);
/* Whether a reservation may have a node that is to be replaced. */
bool sch__resvs_may_need_nodes(const struct sch_state *st);
/* When a reservation next begins or ends; 0: never. */
int64_t sch__resv_due(const struct sch_state *st);
/* Without backfill, a job that waits for nodes stops its queue, but only until its time limit reaches into a reservation.
 * No event marks that moment. */
bool sch__clock_may_open_queue(const struct sch_state *st);

#endif
