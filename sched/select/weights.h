/* sched/select/weights.h: limits the candidates of a search by their Weight, whichever way it chooses among them.
 *
 * slurm.conf(5), Weight: the nodes of the next weight are added only while the job does not fit. It then gets what it
 * can use of the lighter nodes, and the rest from that weight. If that cannot be, as when it would have too many nodes, it
 * chooses freely up to that weight. Ranks ascend with weights, so each limit is a rank. */
#ifndef SCHED_SELECT_WEIGHTS_H
#define SCHED_SELECT_WEIGHTS_H

#include "sched/record/state.h"

struct sch_weight_search {
	const struct sch_state *st;
	const struct mu_bits *candidates, *required;
	uint64_t *steps;
	const struct sch_pick *pick;
	uint32_t enough; /* a result with fewer nodes does not count */
	/* Chooses among SOME into PICK, and first takes those with a rank below FIRST_BELOW. Returns their number, or 0. */
	uint32_t (*choose)(void *arg, const struct mu_bits *some, uint32_t first_below);
	void *arg;
};

uint32_t sch__node_weight(const struct sch_node *n);
/* Of the COUNT nodes in PICK, without those that are REQUIRED; 0 if there are no others. */
uint32_t sch__highest_weight(const struct sch_pick *pick, uint32_t count, const struct mu_bits *required);
/* The picks are COUNT nodes that were chosen among all candidates. If lighter ones exist, this chooses again. That takes
 * a number of searches that is logarithmic in the number of nodes. Returns the new count, which is not 0. */
uint32_t sch__choose_lightest(const struct sch_weight_search *s, uint32_t count);

#endif
