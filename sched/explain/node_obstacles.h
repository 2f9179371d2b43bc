/* sched/explain/node_obstacles.h: the obstacles between a pending job and the nodes of one partition. */
#ifndef SCHED_EXPLAIN_NODE_OBSTACLES_H
#define SCHED_EXPLAIN_NODE_OBSTACLES_H

#include "sched/explain/blockers.h"

/* Where obstacles are collected, and what the next ones are about. */
struct sch_obstacles {
	const struct sch_state *st;
	const struct sch_job *job;   /* one component */
	const uint32_t *task;	     /* as for sch_explain_wait */
	const struct sch_part *part; /* NULL: all of its partitions */
	const struct mu_bits *only;  /* the nodes to consider; NULL: all */
	struct mu_arena *arena;
	struct sch_cycle *cycle; /* from sch__preview_open: its rights and victims */
	int64_t *steps_left;
	Mu__WaitRow *wait;
	struct mu_buf list; /* pointers to Mu__Obstacle */
	bool fixed_size;    /* no other choice of nodes would give the job a smaller allocation */
	/* Other jobs are in the way of all components together, so they are sought with the last. */
	bool is_last;
	struct sch_component *earlier; /* room for all components; the caller frees their candidates */
	uint32_t earlier_count;
};
Mu__Obstacle *sch__obstacle_add(struct sch_obstacles *o, Mu__ObstacleKind kind, uint32_t reason, bool never);
void sch__obstacle_set_jobs(Mu__Obstacle *obstacle, struct sch_job_list jobs);
/* Gives OBSTACLE, which is a limit or a quota, the jobs ahead in any partition that COUNTS accepts. */
void sch__obstacle_set_queued(const struct sch_obstacles *o, Mu__Obstacle *obstacle,
			      bool (*counts)(const void *arg, const struct sch_job *ahead), const void *arg);

/* Adds the obstacles of nodes, reservations, licenses and competing jobs. If the job then fits, fills RET_DEMAND with
 * what it would be allocated and returns true. */
bool sch__node_obstacles(struct sch_obstacles *o, struct sch_demand *ret_demand);

#endif
