/* sched/select/choose.h: interface of choose.c. */
#ifndef SCHED_SELECT_CHOOSE_H
#define SCHED_SELECT_CHOOSE_H

#include "proto/value/trace_cause.h"
#include "sched/select/place.h"
#include "sched/record/state.h"

/* How the last search of sch__choose went about it, if the overlay has notes. */
struct sch_choice_notes {
	enum mu_trace_cause rule;
	uint32_t packed_tasks, packed_gpus; /* as in struct sch_packing; 0: it did not pack */
};

/* Chooses among CANDIDATES (by rank), required ones first. Adds what it looked at to *steps. RET has
 * node_count places. Returns how many nodes were chosen; 0: does not fit. HINT (may be NULL): first rank
 * worth looking at for one-node needs, moved on. */
uint32_t sch__choose(const struct sch_need *need, const struct sch_overlay *o,
		     const struct mu_bits *candidates, const struct mu_bits *required, uint32_t *hint,
		     uint64_t *steps, struct sch_pick *ret);
/* 0, or MU_ENODECONFIG where not even empty NODES have places for a need that names neighbours or counts
 * kinds. */
int sch__possible(const struct sch_state *st, const struct sch_need *need, const struct mu_bits *nodes,
		  const struct mu_bits *required);
/* As sch__choose, if no job were running. */
uint32_t sch__choose_when_idle(const struct sch_state *st, const struct sch_need *need,
			       const struct mu_bits *nodes, const struct mu_bits *required, uint64_t *steps,
			       struct sch_pick *ret);
/* Whether NODES, when idle, hold the job only with GPUs that are drained. */
bool sch__needs_drained_gpus(const struct sch_state *st, const struct sch_need *need,
			     const struct mu_bits *nodes, const struct mu_bits *required);

#endif
