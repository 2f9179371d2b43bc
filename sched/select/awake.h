/* sched/select/awake.h: prefers nodes that are powered up, and keeps to max_powered_nodes. */
#ifndef SCHED_SELECT_AWAKE_H
#define SCHED_SELECT_AWAKE_H

#include "sched/record/state.h"

struct sch_awake_search {
	const struct sch_need *need;
	const struct sch_overlay *overlay;
	const struct mu_bits *candidates, *required;
	uint64_t *steps;
	struct sch_pick *pick;
	const struct sch_room *(*see)(const struct sch_overlay *o, const struct sch_node *n);
	/* Chooses among SOME candidates into PICK, without regard to power. Returns their number, or 0. */
	uint32_t (*choose)(const struct sch_awake_search *s, const struct mu_bits *some);
};

/* The picks are COUNT nodes that were chosen without regard to power. If some are off, chooses again: nodes
 * that are up come first, then those that are powering up, then as few others as possible, each in order of
 * weight. Costs a logarithmic number of choices. Returns the new count, or 0 if too many would be powered. */
uint32_t sch__choose_awake(const struct sch_awake_search *s, uint32_t count);

#endif
