/* sched/backfill/suitable_cpus.h: the timeline knows how many CPUs of a node are free, but some jobs need particular ones. */
#ifndef SCHED_BACKFILL_SUITABLE_CPUS_H
#define SCHED_BACKFILL_SUITABLE_CPUS_H

#include "sched/backfill/cycle.h"

/* Whether the job needs the CPUs near its devices, or whole sockets beside reserved cores. */
bool sch__needs_particular_cpus(const struct sch_state *st, const struct sch_need *need);

/* CHOOSE searches among some nodes, and returns how many it has put into c->pick. This repeats it among fewer of NODES until the
 * chosen ones have the CPUs that the job needs, as they are now. Returns 0 if they do not after a few searches. */
uint32_t sch__choose_on_suitable_cpus(struct sch_cycle *c, const struct sch_need *need,
				      const struct mu_bits *nodes,
				      uint32_t (*choose)(void *arg, const struct mu_bits *nodes), void *arg);

#endif
