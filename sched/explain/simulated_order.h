/* sched/explain/simulated_order.h: corrects the jobs that an explanation names, by what the simulation showed.
 *
 * The obstacles follow the order in which jobs would be served now. Under quotas, that order and the right to
 * reclaim change while a job waits, because jobs come within their quotas. */
#ifndef SCHED_EXPLAIN_SIMULATED_ORDER_H
#define SCHED_EXPLAIN_SIMULATED_ORDER_H

#include "sched/explain/describe.h"

/* A plan counts from the decision, and a run from its launch. */
enum { SAME_TIME_USEC = 5000000 };

/* WAIT explains a job of ST. FUTURE and ENDS are the results of sch__simulate_start for it. */
void sch__follow_simulated_order(const struct sch_state *st, const struct sch_state *future,
				 const struct mu_buf *ends, int64_t *steps_left, struct mu_arena *arena,
				 Mu__WaitRow *wait);

#endif
