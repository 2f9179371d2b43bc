/* sched/apply/gpu_identity.h: keeps the drain of a GPU on its card when the node's GPUs are numbered anew.
 *
 * A drain recognizes its card by the UUID. Where the drain or the GPU has none, the device file counts, and without that
 * the index. The drain of a card that has left the node waits in NodeRow.absent_gpu_drain until the card returns. */
#ifndef SCHED_APPLY_GPU_IDENTITY_H
#define SCHED_APPLY_GPU_IDENTITY_H

#include "sched/record/state.h"

/* Call this after the GPUs or the drains of N may have changed. N must be in its class. */
void sch__gpu_drains_follow(struct sch_ev *ev, struct sch_node *n);
void sch__gpu_drains_follow_all(struct sch_ev *ev);

#endif
