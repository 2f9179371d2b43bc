/* sched/expected_start.h: when a pending job starts if every job runs to its time limit and none is submitted. */
#ifndef SCHED_EXPECTED_START_H
#define SCHED_EXPECTED_START_H

#include "sched/sched.h"

/* Runs the scheduler forward in time on a copy of ST, and sets the simulated_ fields of WAIT, which is the result of
 * sch_explain_wait for the same state. Leaves them unset if that takes too much work. For readers only. */
void sch_explain_start(const struct sch_state *st, struct mu_arena *arena, Mu__WaitRow *wait);

#endif
