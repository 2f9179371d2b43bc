/* sched/explain/trial.h: when a pending job would start if something were otherwise.
 *
 * The scheduler runs forward on a copy of the state, as for an expected start (sched/forecast.h). The pending jobs that are
 * named as in a job's way (rivals.h), outages and reservations (cause_trial.h), and every remedy get such a trial, unless the
 * answer says that it was too much work. For a past wait, see wait_cause.c. */
#ifndef SCHED_EXPLAIN_TRIAL_H
#define SCHED_EXPLAIN_TRIAL_H

#include "sched/explain/dependency.h"
#include "sched/explain/forecast.h"

/* What a trial does without. Each pointer may be NULL. */
struct sch_trial_removal {
	const struct mu_bits *outage;	   /* these nodes and all their GPUs are in service */
	const struct mu_bits *reserved;	   /* no reservation of others has any part of these nodes */
	const struct mu_map *reservations; /* values: names; they are deleted, or emptied */
	const struct mu_map *pending_jobs; /* by ID; they are held */
	const struct mu_map *running_jobs; /* by ID; they are cancelled, as are any pending ones among them */
	bool dependency, begin_time;	   /* of the job itself */
};

struct sch_trial {
	struct sch_forecast *future;
	const struct sch_forecast_run *run; /* of the task; it has an order if it has started */
	bool is_known;			    /* false if the steps were too few */
	char *claimed_nodes;		    /* it has not started, but jobs are giving way to it there */
};

/* Lets time pass in COPY until job ID starts, or its task *TASK if that is given, but at most to UNTIL_USEC unless that is 0.
 * The ID of an array stands for whichever of its records has the task. */
struct sch_trial sch__trial_run(struct sch_state *copy, uint32_t id, const uint32_t *task, int64_t until_usec,
				int64_t *steps_left, struct mu_arena *arena);
/* The same for TASK of ST, on a copy that lacks REMOVAL. */
struct sch_trial sch__trial_without(const struct sch_state *st, struct sch_job_task task,
				    const struct sch_trial_removal *removal, int64_t until_usec,
				    int64_t *steps_left, struct mu_arena *arena);
void sch__trial_done(struct sch_trial *trial);

/* The ID of an array also names its running tasks, which advice must not shrink or cut short. So if JOB has that
 * ID, this is the list of its own tasks; else NULL. */
char *sch__tasks_to_change(const struct sch_job *job, struct mu_arena *arena);

#endif
