/* sched/cycle_pause.h: when the state itself holds scheduling back. */
#ifndef SCHED_CYCLE_PAUSE_H
#define SCHED_CYCLE_PAUSE_H

#include "sched/sched.h"

/* Whether no new cycle begins until Ticks have finished a change to many priorities or nodes. ST must be founded. */
bool sch_cycles_are_paused(const struct sch_state *st);

#endif
