/* sched/outcome.h: the leader's policy for events that carry their result. */
#ifndef SCHED_OUTCOME_H
#define SCHED_OUTCOME_H

#include "sched/sched.h"

/* If EVENT is of such a type, sets its outcome and the basis of that, in ARENA. Any that it had is discarded. Pure.
 *
 * If the basis no longer holds when the event is applied, nothing changes and the verdict has MU_CAUSE_OUTDATED_BASIS.
 * The caller must then add a new outcome and log the event again. */
void sch_add_outcome(const struct sch_state *st, Mu__Event *event, struct mu_arena *arena);

#endif
