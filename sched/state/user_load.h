/* sched/state/user_load.h: what each user has pending and running. Derived from the job rows as the last event left them,
 * so a controller that loads those rows has the same sums. */
#ifndef SCHED_STATE_USER_LOAD_H
#define SCHED_STATE_USER_LOAD_H

#include "proto/layout/request.h"
#include "sched/record/state.h"

struct sch_user_load {
	uint64_t pending_sec[SCH_LOAD_KINDS]; /* amounts times time limits, of jobs that are not held */
	/* The part of PENDING_SEC that comes from jobs with long limits (sched/state/run_history.h), and their amounts. */
	uint64_t long_sec[SCH_LOAD_KINDS], long_amount[SCH_LOAD_KINDS];
	uint64_t running[SCH_LOAD_KINDS];
	uint32_t jobs;
};

/* What JOB, or one task of it, asks for on so many NODES. */
struct mu_request sch__load_request(const struct sch_job *job, uint32_t nodes);
/* Counts JOB as it is now, or not at all if its row is gone. */
void sch__user_load_update(struct sch_state *st, struct sch_job *job);
/* The load of JOB's user, with JOB itself counted as pending. */
struct sch_user_load sch__user_load(const struct sch_state *st, const struct sch_job *job);
void sch__user_loads_free(struct sch_state *st);

#endif
