/* sched/apply/work_slices.h: runs the slices of unfinished work (sched/state/work.h). */
#ifndef SCHED_APPLY_WORK_SLICES_H
#define SCHED_APPLY_WORK_SLICES_H

#include "sched/record/state.h"

/* Sets the budget for EVENT, which is about to be applied. */
void sch__work_open_event(struct sch_state *st, const Mu__Event *event);
/* After the handler of a request has succeeded: ties the rows that it added, whose IDs follow LAST_ID, to the
 * request, and gives each its first slice. Returns the refusal of one that ends with it, with the text in ev->err. */
int sch__work_begin(struct sch_ev *ev, uint32_t last_id);
/* In a Tick: gives slices to the lanes in turn, and keeps the answers of the requests that are finished. */
void sch__work_continue(struct sch_ev *ev, struct sch_changes *changes);
/* MU_EBUSY if the user has as much unfinished work as one user may have. Cancellations have a reserve. */
int sch__work_check_share(const struct sch_state *st, uint32_t uid, bool is_cancellation, struct mu_err *err);

#endif
