/* sched/record/handlers.h: the functions that apply events. */
#ifndef SCHED_RECORD_HANDLERS_H
#define SCHED_RECORD_HANDLERS_H

#include "proto/schema/version.h"
#include "sched/record/state.h"

/* evolve_*.c: one function per row of events.def */
#define MU_EVENT(NAME, field, ...) int sch__evolve_##field(struct sch_ev *ev);
#include "proto/schema/events.def"
#undef MU_EVENT

#endif
