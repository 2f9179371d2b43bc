/* sched/state/gpu_hold.h: a node takes no new jobs while one of its GPUs or links is not healthy.
 *
 * The hold is not a drain. It changes neither the flags nor the reason of the node, so its end cannot lift anybody's
 * drain. Users see it as one, because the packed row of a held node has the flag DRAIN and the hold's reason. */
#ifndef SCHED_STATE_GPU_HOLD_H
#define SCHED_STATE_GPU_HOLD_H

#include "sched/record/state.h"

/* Why the node of ROW is held, or NULL. */
const char *sch__gpu_hold(const Mu__NodeRow *row);
/* Whether the node of ROW still reports a GPU that is broken, or that will not become ready by itself.
 * If the fault that awaits its review is that of a link, the question is about its links. */
bool sch__gpu_fault_lasts(const Mu__NodeRow *row);

/* Makes COPY, a shallow copy of a node's row, look drained if it is held, also for a test or repair, or if Slurm manages it. */
void sch__gpu_hold_show(Mu__NodeRow *copy, struct mu_arena *arena);
/* Undoes that in a row that has been unpacked. */
void sch__gpu_hold_hide(Mu__NodeRow *row);

#endif
