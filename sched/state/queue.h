/* sched/state/queue.h: interface of queue.c. */
#ifndef SCHED_STATE_QUEUE_H
#define SCHED_STATE_QUEUE_H

#include "sched/record/state.h"

void sch__queue_in(struct sch_state *st,
		   struct sch_job *j); /* by state, priority, reason: queue, begins or nowhere */
void sch__queue_out(struct sch_state *st, struct sch_job *j);
void sch__reason(struct sch_state *st, struct sch_job *j, uint32_t reason,
		 const char *detail); /* touches nothing */
void sch__due_set(struct sch_state *st, struct sch_job *j);
/* Adds J, which runs or is suspended, to the tree of quotas, which must exist. sch__due_set does so itself. */
void sch__count_under_quota(struct sch_state *st, struct sch_job *j);
void sch__due_clear(struct sch_state *st, struct sch_job *j);
int64_t sch__job_end_usec(const struct sch_job *j); /* expected end of a running job; INT64_MAX: none */
/* How long running J may go on behind its time limit, as its partition says, else the cluster; UINT32_MAX:
 * for ever. */
uint32_t sch__over_time_sec(const struct sch_state *st, const struct sch_job *j);
/* Of the jobs that run, after a change of KillWait, OverTimeLimit or the time-outs. */
void sch__due_again(struct sch_state *st);
/* Of all jobs. Deadlines and the records of arrays have other rules below SCH_LEVEL_COMMANDS. */
void sch__due_follow_level(struct sch_state *st);
void sch__tomb_in(struct sch_state *st, struct sch_job *j);
void sch__tomb_out(struct sch_state *st, struct sch_job *j);
/* Call before TASKS tasks leave the array record J for another. */
void sch__tomb_shrink(struct sch_state *st, const struct sch_job *j, uint32_t tasks);
/* Forgets the job that ended longest ago, when that is not after ENDED_UNTIL_USEC and nothing refers to it.
 * Its steps are charged to the budget of the event, and without a budget nothing is forgotten. */
bool sch__purge_oldest(struct sch_ev *ev, int64_t ended_until_usec);
/* MaxJobCount bounds the jobs in State; those that have ended make room for new ones before MinJobAge is
 * over. */
bool sch__jobs_full(const struct sch_state *st, uint32_t tasks); /* for TASKS more */
void sch__jobs_make_room(struct sch_ev *ev);
void sch__job_count(struct sch_state *st, const struct sch_job *j, int sign);
struct sch_part *sch__first_part(const struct sch_state *st, const struct sch_job *j);
void sch__steps_drop(struct sch_ev *ev, uint32_t job, uint32_t attempt_below);
void sch__exempt_out(struct sch_state *st, struct sch_job *j);
int64_t sch__line_end_usec(const struct sch_job *j); /* when running J is counted to be gone */
void sch__step_key(uint8_t key[12], uint32_t job, uint32_t attempt, uint32_t step);

/* For a hold, a release or a dependency. A job that awaited a further try of its launch then waits like any other. */
void sch__set_eligible(struct sch_state *st, struct sch_job *j, int64_t usec);

#endif
