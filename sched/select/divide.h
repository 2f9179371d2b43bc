/* sched/select/divide.h: how a job's tasks and GPUs are divided among the nodes that were chosen for it. */
#ifndef SCHED_SELECT_DIVIDE_H
#define SCHED_SELECT_DIVIDE_H

#include "sched/select/place.h"

struct sch_goal {
	uint32_t tasks, gpus, min, max;
	uint32_t want; /* nodes, where that many can be had */
	uint32_t each; /* tasks of each node, whatever the number of nodes; 0: tasks are dealt out */
};

struct sch_division {
	const struct sch_need *need;
	const struct sch_overlay *o;
	struct sch_goal goal;
	struct sch_pick *pick; /* COUNT, in order of rank */
	uint32_t count;
	uint32_t most_gpus; /* internal: of one pick, once the GPUs are divided */
};

/* Lowers each pick from what its node could give to what the job gets. False if they do not hold the job. */
bool sch__divide(struct sch_division *c);

/* Slurm does not trim CPUs that are tied to GPUs. With --cpus-per-gpu or enforce-binding, a node gets as many as the
 * fullest before it; with enforce-binding and GPUs per node, all that are near them. Only free CPUs are added. */
void sch__add_optional_cpus(const struct sch_need *need, const struct sch_overlay *o, struct sch_pick *pick,
			    uint32_t count);

#endif
