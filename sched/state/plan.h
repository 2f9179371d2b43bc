/* sched/state/plan.h: interface of plan.c. */
#ifndef SCHED_STATE_PLAN_H
#define SCHED_STATE_PLAN_H

#include "sched/record/state.h"

int64_t sch__counted_from(const struct sch_job *j, int64_t now_usec); /* if J started now */
int64_t sch__span(int64_t limit_sec);	/* how long a running job is expected to run, microseconds */
int64_t sch__length(int64_t limit_sec); /* how long a waiting job needs its places */
uint32_t sch__tier(const struct sch_part *p);
bool sch__behind(const struct sch_state *st, const struct sch_job *a,
		 const struct sch_job *b); /* A is visited after B */
/* The same, but with the waiting job B at its place in the queue of PART, if that is not NULL. */
bool sch__behind_in(const struct sch_state *st, const struct sch_job *a, const struct sch_job *b,
		    const struct sch_part *part);
/* True if J need not respect the planned start of OTHER, which may be NULL: J's priority is higher, and not
 * merely because it was submitted first. */
bool sch__outranks(const struct sch_state *st, const struct sch_job *j, const struct sch_job *other);

/* Planned starts of waiting jobs, as they stand in State */
void sch__plan_set(struct sch_state *st, struct sch_job *j, int64_t start_usec, const char *nodes,
		   const uint32_t *tasks, size_t count, const uint32_t *gpus, size_t gpu_count);
/* Adds to the plan that was just set which GPUs it counts on; see sch_pick.gpu_set. */
void sch__plan_set_gpus(struct sch_state *st, struct sch_job *j, const uint32_t *gpu_set, size_t count);
void sch__plan_clear(struct sch_state *st, struct sch_job *j);
/* A plan whose moment has come needs its places for ever less, and keeps others away for ever less: when time
 * has gone on since BEFORE, wakes the pass if that alone may let a job start. Due: the next such moment after
 * SINCE; 0: none. */
void sch__plans_time(struct sch_state *st, int64_t before_usec);
int64_t sch__plans_due(const struct sch_state *st, int64_t since_usec);
/* Components are laid out one after another, each on the first places that serve: a plan that comes nearer
 * may push one of them aside and so make room for the next. Nobody knows when, so each tick wakes the pass
 * for them. */
void sch__plans_tick(struct sch_state *st);
/* The places of J's plan. Returns how many; 0 when they do not read (a node has gone). PICK has node_count
 * places. */
uint32_t sch__plan_picks(const struct sch_state *st, const struct sch_job *j, struct mu_arena *arena,
			 struct sch_pick *pick);
void sch__fold_allocs(Mu__Start *s, struct mu_arena *arena); /* neighbours that hold the same: one element */
int64_t sch__job_limit_in(const struct sch_job *j, const struct sch_part *p);
/* Whether J may start with LIMIT_SEC instead of its own limit. */
bool sch__job_limit_may(const struct sch_job *j, const struct sch_part *p, int64_t limit_sec);
/* What of P's limits keeps J waiting; whether it waits for what is left of its last run. */
uint32_t sch__part_reason(const struct sch_state *st, const struct sch_job *j, const struct sch_part *p);
bool sch__waits_for_fence(const struct sch_state *st, const struct sch_job *j);

#endif
