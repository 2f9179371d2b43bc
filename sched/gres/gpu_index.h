/* sched/gres/gpu_index.h: sets of one node's GPUs, by their index on that node. Indexes that it lacks are ignored. */
#ifndef SCHED_GRES_GPU_INDEX_H
#define SCHED_GRES_GPU_INDEX_H

#include "sched/record/state.h"

/* The indexes of GPUs or CPUs as "0-3,8", in ARENA. */
char *sch__index_list(const struct mu_bits *bits, struct mu_arena *arena);

/* The gres entry of N that has GPU INDEX, or UINT32_MAX. */
uint32_t sch__gpu_entry(const struct sch_node *n, uint32_t index);

/* Adds to GPUS those that A holds, whole or in shares. */
void sch__add_gpus_of(const struct sch_alloc *a, struct mu_bits *gpus);

/* Marks GPUS as taken in ROOM. Those that a job already holds whole are removed from GPUS. */
void sch__hide_gpus(struct sch_room *room, const struct sch_node *n, struct mu_bits *gpus);
/* Undoes that. */
void sch__unhide_gpus(struct sch_room *room, const struct sch_node *n, const struct mu_bits *gpus);

#endif
