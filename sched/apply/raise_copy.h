/* sched/apply/raise_copy.h: prepares a private copy of an old state for a simulation.
 *
 * Admission and the scheduling cycle know only the rules from MU_PREVIOUS_LEVEL on, and so does a simulation that runs them. */
#ifndef SCHED_APPLY_RAISE_COPY_H
#define SCHED_APPLY_RAISE_COPY_H

#include "sched/record/state.h"

/* Raises ST to MU_LEVEL if it is below MU_PREVIOUS_LEVEL, by the event that a leader would log. That is the first event
 * of the next entry, so the position and the time stay. CHANGES receives the changed rows. */
void sch__raise_copy(struct sch_state *st, struct sch_changes *changes);

#endif
