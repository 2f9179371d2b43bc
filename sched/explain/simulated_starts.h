/* sched/explain/simulated_starts.h: gives the pending jobs that an explanation names their starts in the simulation.
 * Their present plans can contradict the order that the simulation has found. */
#ifndef SCHED_EXPLAIN_SIMULATED_STARTS_H
#define SCHED_EXPLAIN_SIMULATED_STARTS_H

#include "sched/explain/describe.h"

/* FUTURE and ENDS are the results of sch__simulate_start for WAIT's job on a copy of ST. */
void sch__use_simulated_starts(const struct sch_state *st, const struct sch_state *future,
			       const struct mu_buf *ends, Mu__WaitRow *wait);

#endif
