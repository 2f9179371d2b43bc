/* sched/backfill/victim_nodes.h: finds the nodes on which victims could make room for a job, and which of them cost least.
 *
 * It reads the occupants of the timeline cache, and no job. They give an upper bound of what a node can offer without the jobs that
 * may be reclaimed or preempted. These bounds are kept for each kind of preemptor, and follow the nodes that change.
 * The search itself (victims.h) then looks only at the jobs on the cheapest nodes. */
#ifndef SCHED_BACKFILL_VICTIM_NODES_H
#define SCHED_BACKFILL_VICTIM_NODES_H

#include "sched/backfill/victims.h"

/* Stores in RET the nodes of the partition on which REQUEST of JOB might have room without its VICTIMS. False if they are too few.
 * Do not call this in a trial that has removed a job. */
bool sch__nodes_without_victims(struct sch_cycle *c, const struct sch_job *job,
				const struct sch_request *request, enum sch_victim_kind victims,
				struct mu_bits *ret);

/* False if too few nodes of SEARCH->with_room would have room from now until UNTIL_USEC, even without all victims, beside the
 * plans that VIEW respects. It stops when it has found enough. */
bool sch__has_room_beside_plans(struct sch_cycle *c, const struct sch_victim_search *search,
				const struct sch_view *view, int64_t until_usec);

/* The same for one of NODES, or of those whose jobs this slice has changed, and the victims of PreemptType. */
bool sch__any_has_room(struct sch_cycle *c, const struct sch_job *job, const struct sch_request *request,
		       const struct sch_view *view, int64_t until_usec, const struct mu_bits *nodes);

/* The jobs that PreemptType may let a job preempt, and that no quota guarantees anything. */
struct sch_lower_jobs {
	uint64_t count; /* once for each of their nodes */
	struct mu_bits nodes;
	bool has_unreclaimable;
};
const struct sch_lower_jobs *sch__lower_jobs(struct sch_cycle *c, const struct sch_job *job,
					     const struct sch_part *part);

/* The nodes of one search, the cheapest first. */
struct sch_node_ranking {
	struct mu_bits taken;		/* so far, and those of which it knows too little */
	struct mu_bits without_victims; /* those that may have room as they are */
	struct mu_buf heap, by_leaf;
	const struct sch_topology *topology;
	uint32_t unit, count, left;
};
/* For SEARCH, which has one component and knows where there may be room. */
void sch__ranking_init(struct sch_cycle *c, const struct sch_victim_search *search,
		       struct sch_node_ranking *ret);
void sch__ranking_done(struct sch_node_ranking *ranking);
/* Takes nodes until it has taken COUNT, in groups that can hold the job. False if none are left then. */
bool sch__ranking_take(struct sch_node_ranking *ranking, uint32_t count);

#endif
