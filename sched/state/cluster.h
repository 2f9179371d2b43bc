/* sched/state/cluster.h: interface of cluster.c. */
#ifndef SCHED_STATE_CLUSTER_H
#define SCHED_STATE_CLUSTER_H

#include "sched/record/state.h"

/* Nodes and partitions as scheduling sees them */
void sch__rank_all(struct sch_state *st); /* after weights or the set of nodes changed */
/* As sch__node, but without a search if the node has that ORDER. */
struct sch_node *sch__node_near(const struct sch_state *st, const char *name, size_t order);
/* The part of sch__node_index that concerns automatic drains. */
void sch__node_index_drain(struct sch_state *st, const struct sch_node *n);
void sch__node_index(struct sch_state *st,
		     struct sch_node *n); /* after state, room or inventory of one node changed */
void sch__node_class(struct sch_state *st, struct sch_node *n);
void sch__node_unclass(struct sch_state *st, struct sch_node *n);
void sch__node_heard(struct sch_state *st, struct sch_node *n,
		     int64_t usec); /* usec 0: named by the last summary */
void sch__node_moments_index(struct sch_state *st, struct sch_node *n);
void sch__part_derive(struct sch_state *st, struct sch_part *p); /* bits, totals, state */
void sch__config_derive(struct sch_state *st);

void sch__node_moments_drop(struct sch_state *st,
			    struct sch_node *n);      /* out of the index, before orders change */
void sch__pass_clear(struct sch_state *st);	      /* no unfinished pass */
void sch__pass_restart(struct sch_state *st);	      /* the same, and a new one is wanted */
int64_t sch__min_job_age(const struct sch_state *st); /* microseconds */
void sch__node_completing(struct sch_state *st, struct sch_node *n); /* is anything ending on it? */
int sch__node_build(struct sch_state *st, Mu__NodeRow *row, struct sch_node **ret); /* takes ROW */
void sch__node_free(struct sch_state *st, struct sch_node *n);
struct sch_part *sch__part_build(struct sch_state *st, Mu__PartitionRow *row); /* takes ROW */
void sch__parts_order(struct sch_state *st);
/* What PreemptMode's words come to; WITHIN says separately. */
enum sch_preempt_how sch__preempt_mode(const char *words, enum sch_preempt_how otherwise);

#endif
