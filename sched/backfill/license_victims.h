/* sched/backfill/license_victims.h: finds the running jobs whose licenses a job could take.
 *
 * In a long queue most searches for them fail, because all that could be taken has been. This tells so without a look at any node. */
#ifndef SCHED_BACKFILL_LICENSE_VICTIMS_H
#define SCHED_BACKFILL_LICENSE_VICTIMS_H

#include "sched/backfill/victims.h"

/* Adds a node of each such job to NODES, if the job of SEARCH lacks licenses. False if it does, and there is none. */
bool sch__find_license_victims(struct sch_cycle *c, const struct sch_victim_search *search,
			       struct mu_bits *nodes);

#endif
