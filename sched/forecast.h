/* sched/forecast.h: when pending jobs start. This is the only model of that: the scheduler runs forward on a private
 * state, in which nothing is submitted and nodes stay as they are. For readers only; steps are those of sched/why.h.
 *
 * The jobs that are left when the steps run out get a rough start, from the work that is ahead of them. */
#ifndef SCHED_FORECAST_H
#define SCHED_FORECAST_H

#include "sched/sched.h"

/* For one simulation of the whole queue. */
enum { SCH_FORECAST_STEPS = 3000000 };

/* ---- how long jobs have run ---- */

struct sch_past_run {
	struct mu_view user, account;
	int64_t run_sec, limit_sec; /* the limit is negative if there was none */
	uint32_t cpus;
};

struct sch_run_times;
struct sch_run_times *sch_run_times_new(void);
void sch_run_times_free(struct sch_run_times *times); /* accepts NULL */
/* Add the newest runs first: only so many of each user and account are kept. */
void sch_run_times_add(struct sch_run_times *times, const struct sch_past_run *run);

/* ---- the forecast ---- */

enum { SCH_LIKELY_PERCENTILE = 50, SCH_EARLY_PERCENTILE = 10 };

struct sch_forecast_options {
	const struct sch_run_times *run_times; /* NULL: every job runs to its time limit */
	uint32_t percentile;		       /* of those */
	bool lacks_jobs;      /* the state has only a part of the queue, so every start is rough */
	uint32_t job;	      /* stop when this one starts; 0: go through the whole queue */
	const uint32_t *task; /* of that job; NULL: its next */
	int64_t until_usec;   /* 0: no bound */
};

/* Never changes, so any number of threads may read it. It borrows nothing. */
struct sch_forecast;

/* Lets time pass in ST, and subtracts that work from *STEPS_LEFT. */
struct sch_forecast *sch_forecast_run(struct sch_state *st, const struct sch_forecast_options *options,
				      int64_t *steps_left);
/* The same on a copy of ST. NULL if the steps are too few for one. */
struct sch_forecast *sch_forecast_new(const struct sch_state *st, const struct sch_forecast_options *options,
				      int64_t *steps_left);
/* Gives every job a rough start, and leaves ST as it is. */
struct sch_forecast *sch_forecast_extrapolate(struct sch_state *st,
					      const struct sch_forecast_options *options);
void sch_forecast_free(struct sch_forecast *forecast); /* accepts NULL */

struct sch_expected_start {
	int64_t usec; /* 0: none */
	bool
	    is_rough; /* without a start: it is unknown, whereas otherwise time alone does not start the job */
	const char *basis; /* as in StartForecast */
};

/* Of job ID, or of its task with the index *TASK. FORECAST may be NULL. */
struct sch_expected_start sch_forecast_start(const struct sch_forecast *forecast, uint32_t id,
					     const uint32_t *task);
/* Sets the plan_ fields of RET to the expected start of job ID, and WITH_TASKS to those of its further tasks. They borrow
 * from FORECAST and ARENA. False if the job was not pending in the simulated state. */
bool sch_forecast_fill_plan(const struct sch_forecast *forecast, uint32_t id, bool with_tasks,
			    struct mu_arena *arena, Mu__JobRow *ret);

/* --test-only: submits EVENT, which has passed sch_test_only, to ST, and lets time pass there until the job starts.
 * 0 with the answer in RET and ARENA, or a refusal. */
int sch_forecast_submission(struct sch_state *st, const Mu__Event *event, bool lacks_jobs,
			    struct mu_arena *arena, Mu__Reply *ret, struct mu_err *err);

#endif
