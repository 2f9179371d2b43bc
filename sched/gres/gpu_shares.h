/* sched/gres/gpu_shares.h: which GPU each shard and MPS unit of a node belongs to, and the load of each GPU.
 *
 * A GPU is allocated whole, or as shards, or as MPS units, never in two of these ways at once. Only nodes that have
 * both GPUs and shares have a layout (sch_node.sharing) and loads (sch_room.load). An allocation from before
 * SCH_LEVEL_GPU_SHARES holds its units without a GPU, and adds no load. */
#ifndef SCHED_GRES_GPU_SHARES_H
#define SCHED_GRES_GPU_SHARES_H

#include "sched/record/state.h"

/* SCH_SHARE_NONE unless NAME, which may be NULL, is shard or mps. */
enum sch_share_kind sch__share_kind(const char *name);

/* Whether any node has a layout. */
bool sch__has_shared_gpus(const struct sch_state *st);

/* The layout of ROW's shares, to be freed with free(); NULL if it has none. */
struct sch_sharing *sch__sharing_new(const Mu__NodeRow *row);

/* Whether entry ENTRY of N is shares of its GPUs. */
bool sch__is_gpu_share(const struct sch_node *n, uint32_t entry);

/* The units of KIND that LOAD leaves on one GPU of N. */
uint32_t sch__shares_free(const struct sch_node *n, const struct sch_gpu_load *load, enum sch_share_kind kind,
			  uint32_t gpu);

/* Whether GOT, which belongs to an entry of N, is consistent and can be added to LOAD. */
bool sch__load_fits(const struct sch_node *n, const struct sch_gpu_load *load, const struct sch_got *got);

/* Adds to LOAD (SIGN 1) or subtracts from it (SIGN -1) what GOT, ROW or OTHER holds of N's GPUs. */
void sch__load_add_got(const struct sch_node *n, struct sch_gpu_load *load, const struct sch_got *got,
		       int sign);
void sch__load_add_row(const struct sch_node *n, struct sch_gpu_load *load, const Mu__GresGot *row, int sign);
void sch__load_add(const struct sch_node *n, struct sch_gpu_load *load, const struct sch_gpu_load *other,
		   int sign);

/* Raises each count of PEAK to that of LOAD. */
void sch__load_raise(const struct sch_node *n, struct sch_gpu_load *peak, const struct sch_gpu_load *load);

/* Appends a GpuShare to *LIST, which has room for it. */
void sch__share_append(Mu__GpuShare **list, size_t *count, struct sch_gpu_share share,
		       struct mu_arena *arena);

/* Sets ROW->share, the use of each GPU, if entry ENTRY of N has any shares allocated. */
void sch__shares_describe(const struct sch_node *n, uint32_t entry, Mu__GresHave *row,
			  struct mu_arena *arena);

/* 0, or MU_EGRES if SPEC combines shares with something that they exclude. */
int sch__shares_check(const struct sch_state *st, const Mu__JobSpec *spec, struct mu_err *err);

#endif
