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

/* These are about drained GPUs; see sched/state/gpu_drain.h. */
void sch__add_drained_gpus(const struct sch_node *n, struct mu_bits *gpus);
bool sch__any_gpu_drained(const struct sch_node *n, const struct mu_bits *gpus);
uint32_t sch__drained_of_entry(const struct sch_node *n, size_t entry);
/* Marks those as taken in ROOM that are not yet. */
void sch__hide_drained_gpus(struct sch_room *room, const struct sch_node *n);
/* The read-only room of N without jobs, in ARENA. Like a room of the timeline, it counts GPUs and names none. */
struct sch_room *sch__idle_room(const struct sch_node *n, struct mu_arena *arena);
/* USE is what a job gives back, and has unit INDEX of ENTRY. Takes that out if it is a drained GPU. */
void sch__use_drop_drained(const struct sch_node *n, uint32_t entry, uint32_t index, struct sch_use *use);

#endif
