/* sched/explain/simulate.h: lets time pass in a private copy of the state. Jobs complete successfully at their time
 * limits, nodes clean up at once and stay as they are, and nothing is submitted. */
#ifndef SCHED_EXPLAIN_SIMULATE_H
#define SCHED_EXPLAIN_SIMULATE_H

#include "sched/record/state.h"

/* A run has given back a node. */
struct sch_simulated_end {
	uint32_t job, array, task; /* array is 0 outside arrays */
	uint32_t node_rank;
	int64_t usec;
	int64_t start_usec; /* of the job's latest run */
};

/* Changes COPY until job ID starts; of a record with several tasks, that with the index *TASK, or for NULL the next.
 * Returns that time, or 0 if it does not start by UNTIL_USEC.
 * Subtracts its work from *STEPS_LEFT; if that is then not positive, a result of 0 means "unknown".
 * Appends each struct sch_simulated_end to ENDS, which may be NULL. */
int64_t sch__simulate_start(struct sch_state *copy, uint32_t id, const uint32_t *task, int64_t until_usec,
			    int64_t *steps_left, struct mu_buf *ends);
/* Runs the scheduler on COPY until it rests, after a tick at TIME_USEC unless that is 0. Nodes report nothing. */
void sch__simulate_cycles(struct sch_state *copy, int64_t time_usec, int64_t *steps_left);

#endif
