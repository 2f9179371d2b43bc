/* sched/apply/fence.h: interface of fence.c. */
#ifndef SCHED_APPLY_FENCE_H
#define SCHED_APPLY_FENCE_H

#include "sched/record/state.h"

/* Whether some node waits for FenceProgram. */
bool sch__fence_is_due(const struct sch_state *st);
/* Puts into SET, in ARENA, the nodes that N is to fence. */
void sch__fence_orders(const struct sch_state *st, const struct sch_node *n, struct mu_arena *arena,
		       Mu__OrderSet *set);
/* 0 when F is what the node BY is ordered to do; MU_EPERM when it fences nobody, else MU_EVOID. */
int sch__fence_check(const struct sch_state *st, const char *by, const Mu__NodeFenced *f, struct mu_err *err);

#endif
