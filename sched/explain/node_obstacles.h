/* sched/explain/node_obstacles.h: the obstacles between a pending job and the nodes of one partition. */
#ifndef SCHED_EXPLAIN_NODE_OBSTACLES_H
#define SCHED_EXPLAIN_NODE_OBSTACLES_H

#include "sched/explain/candidates.h"

/* What a component of a heterogeneous job would take once its obstacles are gone. */
struct sch_placed_component {
	struct sch_placed_component *next;
	const struct sch_job *job;
	const struct sch_part *part;
	const struct sch_pick *pick;
	Mu__AllocNode *const *rows;
	uint32_t count;
	bool exclusive;
	int64_t until_usec;
	struct sch_job **removed; /* the running jobs that it counts on being gone */
	size_t removed_count;
};

/* Where obstacles are collected, and what the next ones are about. */
struct sch_obstacles {
	const struct sch_state *st;
	const struct sch_job *job;   /* one component */
	const struct sch_part *part; /* NULL: all of its partitions */
	struct mu_arena *arena;
	struct mu_buf list; /* pointers to Mu__Obstacle */
	bool fixed_size;    /* no other choice of nodes would give the job a smaller allocation */
	struct sch_placed_component *placed; /* the latest first */
};
Mu__Obstacle *sch__obstacle_add(struct sch_obstacles *o, Mu__ObstacleKind kind, uint32_t reason, bool never);
void sch__obstacle_set_jobs(Mu__Obstacle *obstacle, struct sch_job_list jobs);

/* Adds the obstacles of nodes, reservations, licenses and competing jobs. If the job then fits, fills RET_DEMAND with
 * what it would be allocated and returns true. */
bool sch__node_obstacles(struct sch_obstacles *o, struct sch_demand *ret_demand);

#endif
