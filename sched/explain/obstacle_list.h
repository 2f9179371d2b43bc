/* sched/explain/obstacle_list.h: where the obstacles of a pending job are collected, and which pending jobs go before it. */
#ifndef SCHED_EXPLAIN_OBSTACLE_LIST_H
#define SCHED_EXPLAIN_OBSTACLE_LIST_H

#include "sched/backfill/refusal.h"
#include "sched/explain/describe.h"
#include "sched/explain/forecast.h"
#include "sched/why.h"

#define OBSTACLE(name) MU__OBSTACLE_KIND__OBSTACLE_##name

/* With what the next obstacles are about. */
struct sch_obstacles {
	const struct sch_state *st;
	const struct sch_wait_question *question;
	const struct sch_job *job;	    /* one component */
	const struct sch_forecast_run *run; /* of that */
	const struct sch_part *part;	    /* NULL: all of its partitions */
	struct sch_cycle *cycle;	    /* from sch__preview_open */
	struct mu_bits taken;		    /* the nodes that the earlier components would get */
	struct mu_arena *arena;
	int64_t *steps_left;
	int64_t *trial_steps; /* those that are left for trials (trial.h) */
	Mu__WaitRow *wait;    /* has the list */
};

Mu__Obstacle *sch__obstacle_add(struct sch_obstacles *o, Mu__ObstacleKind kind, uint32_t reason, bool never);
void sch__obstacle_set_jobs(Mu__Obstacle *obstacle, struct sch_job_list jobs);
/* Gives OBSTACLE, which is a limit or a quota, the running JOBS (by ID) that count under it, and clears that map. */
void sch__obstacle_set_users(const struct sch_obstacles *o, Mu__Obstacle *obstacle, struct mu_map *jobs);

/* Whether the pending job OTHER, of which a task has RUN, competes with the job. */
typedef bool (*sch_rival_test)(const void *arg, const struct sch_job *other,
			       const struct sch_forecast_run *run);
/* The rivals that start before the job in the simulation, in that order. If neither of two has a simulated start, the
 * present order of the queue counts. RET_TASKS counts each of their tasks. */
struct sch_job_list sch__rivals_ahead(const struct sch_obstacles *o, sch_rival_test is_rival, const void *arg,
				      uint32_t *ret_tasks);
/* Puts the same jobs into the empty map RET, in that order, and returns the number of their tasks. */
uint32_t sch__sort_rivals(const struct sch_obstacles *o, sch_rival_test is_rival, const void *arg,
			  struct mu_map *ret);
/* Gives those to OBSTACLE, which is a limit or a quota. */
void sch__obstacle_set_queued(const struct sch_obstacles *o, Mu__Obstacle *obstacle, sch_rival_test is_rival,
			      const void *arg);

/* Puts into RET, by ID, the pending jobs that start after the job in the simulation, or never. */
void sch__later_jobs(const struct sch_obstacles *o, struct mu_map *ret);

#endif
