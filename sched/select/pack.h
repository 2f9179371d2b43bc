/* sched/select/pack.h: chooses among nodes of equal weight so that whole nodes stay free and GPUs stay usable.
 *
 * A node's cost is the number of free GPUs that the job would leave without their share of CPUs or memory. Added to that,
 * with a factor each, is the part of the node's GPUs that stays free or, for shards, the part of the shared GPU. A job without
 * GPUs takes an idle GPU node last. Ties go to nodes in use, to the block or leaf switch with the fewest idle nodes, then to
 * the fullest node. The search rates a bounded number of nodes in use, and the first idle ones of each kind.
 *
 * Before all that, a GPU job under a quota avoids the nodes that have jobs under other quotas. */
#ifndef SCHED_SELECT_PACK_H
#define SCHED_SELECT_PACK_H

#include "proto/value/trace_cause.h"
#include "sched/select/place.h"

struct sch_packing {
	const struct sch_need *need;
	const struct sch_overlay *overlay;
	const struct mu_bits *candidates;
	uint32_t tasks, gpus; /* that each node must offer */
	uint64_t *steps;
};

/* Replaces the COUNT nodes in PICK, which a first fit has found, if there are better ones; true if it did. */
bool sch__pack(const struct sch_packing *request, struct sch_pick *pick, uint32_t count);

/* For a trace: sets in RET, by rank, why sch__pack rates each of OTHERS below the COUNT nodes of PICK. It leaves out those
 * that it rates no lower. False if such picks are not packed. */
bool sch__pack_losses(const struct sch_packing *request, const struct sch_pick *pick, uint32_t count,
		      const struct mu_bits *others, enum mu_trace_cause *ret);

/* False if N now has too few GPUs for any task of NEED. True promises nothing. */
bool sch__gpus_reach(const struct sch_need *need, const struct sch_overlay *o, const struct sch_node *n);
/* NODES without those that the timeline knows to have too few GPUs or shares now. The result is NODES or BUFFER. */
const struct mu_bits *sch__with_free_gpus(const struct sch_need *need, const struct sch_overlay *o,
					  const struct mu_bits *nodes, struct mu_bits *buffer);

#endif
