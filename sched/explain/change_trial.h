/* sched/explain/change_trial.h: whether one change of a pending job lets it start in time.
 *
 * The changed job is first tried with the search of a scheduling cycle, which is cheap and needs no copy of the state.
 * A later start, and any start of a heterogeneous job or of a task that is not the next, takes a trial (trial.h) on a copy
 * to which the change is applied as its owner would make it. Where that is too much work, the change is not advised. */
#ifndef SCHED_EXPLAIN_CHANGE_TRIAL_H
#define SCHED_EXPLAIN_CHANGE_TRIAL_H

#include "sched/explain/imagined.h"
#include "sched/explain/trial.h"

enum sch_change_method { SCH_BY_UPDATE, SCH_BY_START_NOW, SCH_BY_RELEASE, SCH_BY_RESUBMISSION };

struct sch_job_change {
	enum sch_change_method method;
	Mu__JobSpec set;   /* the fields that get another value */
	uint32_t clear;	   /* the number of a field that is removed, or 0 */
	uint32_t throttle; /* of its array; 0: it stays */
};

enum sch_change_verdict {
	SCH_CHANGE_REFUSED,
	SCH_CHANGE_IRRELEVANT, /* the scheduler would see the same job */
	SCH_CHANGE_FAILS,
	SCH_CHANGE_HELPS
};

struct sch_change_result {
	enum sch_change_verdict verdict;
	int64_t start_usec; /* these three: if it helps */
	char *nodes;
	bool is_simulated;
	bool preempts;
	uint32_t own_account_victims; /* only a simulation counts them */
};

struct sch_change_trials {
	const struct sch_state *st;
	const struct sch_job *job;
	char *tasks;		  /* see sch__tasks_to_change */
	struct sch_job_task task; /* that is to start */
	uint32_t earlier_tasks;	  /* of its record */
	int64_t by_usec;
	struct mu_arena *arena;
	int64_t *steps_left;
	int64_t reserve;  /* so many steps are not for simulations */
	Mu__JobSpec spec; /* of the job, with the hold, begin time and dependency that it has now */
	Mu__Author owner;
	struct sch_imagined unchanged; /* has no shape if the job would be refused now */
	uint32_t count;
	bool is_cut; /* some trial was left out or not finished */
};

void sch__change_trials_init(const struct sch_state *st, struct sch_job_task task, int64_t by_usec,
			     int64_t *steps_left, struct mu_arena *arena, struct sch_change_trials *ret);
/* Whether the job's owner may make CHANGE with scontrol update, as far as its fields decide that. */
bool sch__owner_may_update(const struct sch_change_trials *t, const struct sch_job_change *change);
struct sch_change_result sch__try_change(struct sch_change_trials *t, const struct sch_job_change *change);
/* Whether the job starts in time as it is. */
struct sch_change_result sch__try_no_change(struct sch_change_trials *t);
/* Repeats a trial that has helped as a simulation, if that is not too much work. */
struct sch_change_result sch__confirm_change(struct sch_change_trials *t, const struct sch_job_change *change,
					     struct sch_change_result result);

#endif
