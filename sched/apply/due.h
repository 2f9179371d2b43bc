/* sched/apply/due.h: interface of due.c. */
#ifndef SCHED_APPLY_DUE_H
#define SCHED_APPLY_DUE_H

#include "sched/record/state.h"

#endif
