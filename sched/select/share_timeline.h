/* sched/select/share_timeline.h: interface of share_timeline.c. */
#ifndef SCHED_SELECT_SHARE_TIMELINE_H
#define SCHED_SELECT_SHARE_TIMELINE_H

#include "sched/select/place.h"
#include "sched/record/state.h"

/* For a job that held A and comes back to its CPUs. */
struct sch_share_look sch__share_look_held(const struct sch_state *st, const struct sch_alloc *a);
/* Adds to RET the CPUs that sharing jobs have of N at a moment, running and planned, in the eyes of who
 * looks: at worst, for nobody knows which CPUs planned jobs will have. */
void sch__share_at(const struct sch_overlay *window, const struct sch_node *n, const struct sch_room *base,
		   int64_t at_usec, struct sch_room *ret);
/* Takes out of RET's numbers what the stacks of BASE are counted with. */
void sch__share_apart(const struct sch_node *n, const struct sch_room *base, struct sch_room *ret);

#endif
