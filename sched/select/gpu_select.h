/* sched/select/gpu_select.h: chooses GPUs on nodes that offer them both whole and as shards or MPS units.
 *
 * The rules are those of Slurm's GRES guide: a request for shares fits on one GPU of each node, unless
 * MULTIPLE_SHARING_GRES_PJ is set; even then a task's shares are on one GPU. */
#ifndef SCHED_SELECT_GPU_SELECT_H
#define SCHED_SELECT_GPU_SELECT_H

#include "sched/record/state.h"

/* Fills NEED->gpu_shares from its shape and the configuration. */
void sch__shares_need(const struct sch_state *st, struct sch_need *need);

/* Whether NEED asks for shares that are bound to GPUs on N. Other shares are only counted. */
static inline bool sch__needs_shares(const struct sch_need *need, const struct sch_node *n)
{
	return need->gpu_shares.wanted && n->sharing && n->sharing->offered[need->gpu_shares.kind];
}

/* Of TASKS, those for which R leaves shares. */
uint32_t sch__shares_tasks(const struct sch_need *need, const struct sch_node *n, const struct sch_room *r,
			   uint32_t tasks);

/* The shares that PICK gets of R. Sets their count in the entries of RET_TAKEN and clears the count of whole GPUs.
 * RET_BY_GPU, which has SCH_SHARED_GPUS_MAX places, gets the count on each GPU. If they do not fit, all are 0. */
void sch__shares_choose(const struct sch_need *need, const struct sch_pick *pick, const struct sch_room *r,
			uint64_t *ret_taken, uint32_t *ret_by_gpu);

/* Records in GOT which of the shares BY_GPU belong to ENTRY. */
void sch__shares_record(const struct sch_node *n, uint32_t entry, const uint32_t *by_gpu, Mu__GresGot *got,
			struct mu_arena *arena);

/* The load of a planned job that takes TAKEN of each entry and BY_GPU shares. R is a view, see below. */
struct sch_gpu_load *sch__planned_load(const struct sch_node *n, const struct sch_room *r,
				       const uint64_t *taken, const uint32_t *by_gpu, struct mu_arena *arena);

/* The GPUs that have LOAD, as in sch_pick.gpu_set. */
uint32_t sch__gpu_set(const struct sch_node *n, const struct sch_gpu_load *load);

/* Makes RET a read-only R in which the GPUs outside PICK's set are allocated, so that a plan keeps its GPUs. */
void sch__keep_to_gpu_set(const struct sch_pick *pick, const struct sch_room *r, struct mu_arena *arena,
			  struct sch_room *ret);

/* A read-only room in which every GPU with any load counts as allocated. */
struct sch_gpu_view {
	struct sch_room room;
	struct sch_gres_room gres[SCH_GRES_PER_NODE];
	uint64_t words[SCH_GRES_PER_NODE][SCH_SHARED_GPUS_MAX / 64];
};
const struct sch_room *sch__gpu_view_of(const struct sch_node *n, const struct sch_room *r,
					struct sch_gpu_view *view);

/* R, or a view of it in VIEW if shares can keep GPUs from NEED. Nothing is allocated. */
static inline const struct sch_room *sch__gpu_view(const struct sch_need *need, const struct sch_node *n,
						   const struct sch_room *r, struct sch_gpu_view *view)
{
	return r->load && need->gpu_shares.enforced ? sch__gpu_view_of(n, r, view) : r;
}

/* The fewest shares that NEED, which wants some, must find free on one GPU. */
uint64_t sch__least_shares(const struct sch_need *need);

#endif
