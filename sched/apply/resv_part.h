/* sched/apply/resv_part.h: chooses the cores and GPUs of one node for a reservation. */
#ifndef SCHED_APPLY_RESV_PART_H
#define SCHED_APPLY_RESV_PART_H

#include "sched/state/resv.h"

/* CORES counts CPUs if the reservation does. */
struct sch_resv_amount {
	uint32_t cores;
	uint64_t gpus;
};

/* Takes N's share of LEFT, which is what WANT still lacks, out of the units that are not in TAKEN. LEFT is spread evenly
 * over NODES_LEFT nodes; with 0, N gives all that it can. Returns NULL, with LEFT unchanged, if N is of no use. */
Mu__ResvCores *sch__resv_choose_part(const Mu__ReservationRow *want, const struct sch_node *n,
				     const struct sch_resv_units *taken, uint32_t nodes_left,
				     struct sch_resv_amount *left, struct mu_arena *arena);

/* The error for MISSING of the GPUs of ASK, where the possible nodes have EXISTING. */
int sch__refuse_missing_gpus(const Mu__GresAsk *ask, uint64_t existing, uint64_t missing, struct mu_err *err);
/* The refusal of a GRES that no node has. */
int sch__refuse_unknown_gres(const Mu__GresAsk *ask, struct mu_err *err);

#endif
