/* sched/state/depend_int.h: keys and status letters that depend_index.c shares with sched/job/depend.c. */
#ifndef SCHED_STATE_DEPEND_INT_H
#define SCHED_STATE_DEPEND_INT_H

#include "sched/record/state.h"

enum { OPEN = 'u', DONE = 'f', NEVER = 'x' };

/* In the order of submission: tasks stand where their array does. */
void sch__depend_name_key(uint8_t key[20], const struct sch_job *j, uint32_t family, uint32_t id);
void sch__depend_items_of(const struct sch_job *j, struct mu_arena *arena, struct mu_depends *ret);

#endif
