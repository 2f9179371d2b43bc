/* sched/explain/simulate.h: lets time pass in a private state. Jobs complete successfully, nodes clean up at once and stay
 * as they are, and nothing is submitted. Replicas get ready in their service's start-up time, and have no connections. */
#ifndef SCHED_EXPLAIN_SIMULATE_H
#define SCHED_EXPLAIN_SIMULATE_H

#include "sched/forecast.h"
#include "sched/record/state.h"

struct sch_simulation {
	/* Set by the caller: */
	struct sch_state *st;
	const struct sch_forecast_options *options;
	int64_t steps_left;
	/* Until then, the scheduler had refused JOB for LAST_REASON. */
	void (*started)(struct sch_simulation *s, const struct sch_job *job, uint32_t last_reason);
	void (*ended)(struct sch_simulation *s, const struct sch_job *job); /* or is suspended for another */
	bool (*is_done)(struct sch_simulation *s);
	int64_t begin_usec, now_usec; /* the time of ST */

	bool is_rough; /* it has left out boots or recalculations of priorities, or the steps have run out */
	int64_t next_end_usec;	/* of a running job, or of a start-up; INT64_MAX: none has one */
	int64_t rough_usec;	/* from then on, a start-up time that it has guessed can matter */
	int64_t guessed_usec;	/* when it last let a replica get ready after such a time */
	int64_t least_steps;	/* it overdraws so far to fill the nodes that it has just freed */
	int64_t priority_steps; /* spent at times when only priorities were due */
	struct mu_map lengths;	/* of runs, as int64_t seconds by job and attempt */
	struct sch_changes changes;
	struct mu_arena arena, event_arena;
};

void sch__simulate(struct sch_simulation *s);
void sch__simulation_done(struct sch_simulation *s);
/* How long the present or next run of JOB lasts in all; negative if it has no end. */
int64_t sch__simulated_run_sec(struct sch_simulation *s, const struct sch_job *job);

#endif
