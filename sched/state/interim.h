/* sched/state/interim.h: saves the rows of sched/interim_rows.h. */
#ifndef SCHED_STATE_INTERIM_H
#define SCHED_STATE_INTERIM_H

#include "sched/record/state.h"

/* Call this before a transition removes the job or step REC, or overwrites what the record of a run needs.
 * It saves the row if this entry has changed it, and returns whether it did. */
bool sch__interim_save(const struct sch_ev *ev, const struct sch_rec *rec);

/* Saves the other steps of JOB too, so that a replay can write the whole record from this entry alone. */
void sch__interim_save_unchanged_steps(const struct sch_ev *ev, uint32_t job);

#endif
