/* sched/released/attempt_ended.h: applies an AttemptEnded without an outcome, as it is logged up to feature version 6.
 * Stored logs depend on every rule in it, so it never changes. */
#ifndef SCHED_RELEASED_ATTEMPT_ENDED_H
#define SCHED_RELEASED_ATTEMPT_ENDED_H

#include "sched/record/state.h"

int sch__v6_attempt_ended(struct sch_ev *ev);

#endif
