/* sched/backfill/home_nodes.h: the nodes on which a job could be safe: its holder's homes, and those that may become one.
 *
 * So that the other holders find whole nodes, a part of a node is bound where it leaves the least unowned, and on a further node
 * only if no divided one has room. The same holds for the nodes of a block: a holder fills its blocks before it takes another, and
 * those with less than a block share one. */
#ifndef SCHED_BACKFILL_HOME_NODES_H
#define SCHED_BACKFILL_HOME_NODES_H

#include "sched/backfill/rights.h"
#include "sched/policy/homes.h"
#include "sched/select/availability.h"

/* The place of a job that needs LEAST of each node. */
struct sch_home_place sch__least_place(const struct sch_homes *homes, const struct sch_minimum *least,
				       const struct sch_node *n);
/* NODES are all on which the job could run in PART, whatever is free. Keeps those that have nothing with a quota, and those on
 * which BUDGET could give a job with LEAST a home. It does not tell whether a whole home has room. */
void sch__keep_possible_homes(const struct sch_homes *homes, const struct sch_home_budget *budget,
			      const struct sch_part *part, const struct sch_minimum *least,
			      enum sch_spare_homes which, struct mu_bits *nodes);

#endif
