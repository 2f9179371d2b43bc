/* sched/state/plan.h: interface of plan.c. */
#ifndef SCHED_STATE_PLAN_H
#define SCHED_STATE_PLAN_H

#include "sched/record/state.h"

/* From when plans count the run of a job that starts now. PLANNED_USEC is its planned start, or 0. */
int64_t sch__counted_from(int64_t planned_usec, int64_t now_usec);
int64_t sch__span(int64_t limit_sec);	/* how long a running job is expected to run, microseconds */
int64_t sch__length(int64_t limit_sec); /* how long a waiting job needs its places */
/* Whether AT_USEC is so far ahead that it only stands for the end of a job without a time limit. */
bool sch__is_open_ended(const struct sch_state *st, int64_t at_usec);
/* Whether other jobs respect a plan of J for START_USEC. An open-ended one binds once J has waited for bf_window. */
bool sch__plan_binds(const struct sch_state *st, const struct sch_job *j, int64_t start_usec);
/* For how long a claim of J in P holds its nodes. Under quotas, a job may reclaim nodes that are free only for its --time-min. */
int64_t sch__claim_length(const struct sch_state *st, const struct sch_job *j, const struct sch_part *p);
/* When J has waited for bf_window, rounded up to bf_resolution so that many jobs share one cycle. */
int64_t sch__binding_usec(const struct sch_state *st, const struct sch_job *j);
uint32_t sch__tier(const struct sch_part *p);

/* Planned starts of waiting jobs, as they stand in State */
void sch__plan_set(struct sch_state *st, struct sch_job *j, int64_t start_usec, const char *nodes,
		   const uint32_t *tasks, size_t count, const uint32_t *gpus, size_t gpu_count);
/* Adds to the plan that was just set which GPUs it counts on; see sch_pick.gpu_set. */
void sch__plan_set_gpus(struct sch_state *st, struct sch_job *j, const uint32_t *gpu_set, size_t count);
/* Likewise its partition and the plans of further tasks. DETAIL is copied, and may be NULL. */
void sch__plan_set_detail(struct sch_state *st, struct sch_job *j, const Mu__PlanDetail *detail);
void sch__plan_clear(struct sch_state *st, struct sch_job *j);
/* Notes the nodes of the plans of J, if it has any, in sched/state/recent_changes.h. */
void sch__note_plan_change(struct sch_state *st, const struct sch_job *j);
/* A task of the array J starts: the next plan, if there is one, becomes its first. */
void sch__plan_advance(struct sch_state *st, struct sch_job *j);
/* Only an array has more than one plan. */
uint32_t sch__plan_count(const struct sch_job *j);
/* Borrows from J, and is not fit to be packed. */
Mu__TaskPlan sch__task_plan(const struct sch_job *j, uint32_t index);
/* The partition of J's plans; the first of J if it has none. NULL if J has no partition left. */
const struct sch_part *sch__plan_part(const struct sch_state *st, const struct sch_job *j);
/* The nodes of PLAN, in ARENA. Returns how many; 0 if one has gone. */
uint32_t sch__task_plan_picks(const struct sch_state *st, const Mu__TaskPlan *plan, struct mu_arena *arena,
			      struct sch_pick **ret);
/* A plan whose moment has come needs its places for ever less, and keeps others away for ever less: when time
 * has gone on since BEFORE, wakes the pass if that alone may let a job start. Due: the next such moment after
 * SINCE; 0: none. */
void sch__plans_time(struct sch_state *st, int64_t before_usec);
int64_t sch__plans_due(const struct sch_state *st, int64_t since_usec);
/* The end of a plan, which is later than AFTER_USEC. An overdue plan keeps its end. If even that has passed, it holds
 * its nodes in periods of its length, or of a minute if that is longer, so that the plans behind it seldom move. */
int64_t sch__plan_end(const struct sch_state *st, int64_t start_usec, int64_t length_usec,
		      int64_t after_usec);
/* Components are laid out one after another, each on the first places that serve: a plan that comes nearer
 * may push one of them aside and so make room for the next. Nobody knows when, so each tick wakes the pass
 * for them. */
void sch__plans_tick(struct sch_state *st);
void sch__fold_allocs(Mu__Start *s, struct mu_arena *arena); /* neighbours that hold the same: one element */
int64_t sch__job_limit_in(const struct sch_job *j, const struct sch_part *p);
/* Whether J may start with LIMIT_SEC instead of its own limit. */
bool sch__job_limit_may(const struct sch_job *j, const struct sch_part *p, int64_t limit_sec);
/* Its --time-min if it may have that, or else its limit. */
int64_t sch__shortest_limit_sec(const struct sch_job *j, const struct sch_part *p);
/* What of P's limits keeps J waiting; whether it waits for what is left of its last run. */
uint32_t sch__part_reason(const struct sch_state *st, const struct sch_job *j, const struct sch_part *p);
bool sch__waits_for_last_run(const struct sch_state *st, const struct sch_job *j);
/* Whether it waits for A, a part of an earlier run, because that may still be writing (sched/node/freeze.h). */
bool sch__waits_for_node(const struct sch_state *st, const struct sch_job *j, const struct sch_alloc *a);
enum { SCH_CAUSE_NOT_RECEIVED = 30 }; /* such a run has not begun; sched/fault/run_end.c checks the number */

#endif
