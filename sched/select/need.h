/* sched/select/need.h: a job's request in one partition, with the defaults and limits that apply there. */
#ifndef SCHED_SELECT_NEED_H
#define SCHED_SELECT_NEED_H

#include "sched/needs/resolved.h"
#include "sched/record/state.h"

/* RET points to SHAPE and P. */
void sch__need(const struct sch_state *st, const struct sch_shape *shape, const struct sch_part *p,
	       uint32_t uid, struct sch_need *ret);
bool sch__personal(const struct sch_state *st);	    /* it matters whose job is where */
bool sch__has_own_blocks(const struct sch_part *p); /* ExclusiveTopo; P may be NULL */
/* Only the CPUs and the memory of that. */
void sch__need_amounts(const struct sch_resolved *resolved, struct sch_need *need);

#endif
