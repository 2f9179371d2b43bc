/* sched/backfill/free_nodes.h: finds the nodes of a partition by what they have free, and adds that up.
 *
 * There are sums for each size class: as the nodes are, beside the plans ahead, and in the gaps before plans that yield. All are
 * upper bounds, so a job that they rule out needs no selection of nodes. */
#ifndef SCHED_BACKFILL_FREE_NODES_H
#define SCHED_BACKFILL_FREE_NODES_H

#include "sched/backfill/cycle.h"

/* What is free on some nodes. */
struct sch_free_sum {
	uint32_t nodes;
	struct sch_amounts total, most; /* MOST: on one node */
};
void sch__sum_add_node(struct sch_free_sum *sum, const struct sch_amounts *free);
void sch__sum_add(struct sch_free_sum *sum, const struct sch_free_sum *more);
bool sch__sum_covers(const struct sch_free_sum *sum, const struct sch_minimum *least);

/* The available nodes of Q that may have room for LEAST, whatever is planned; NULL if they are too few. */
const struct mu_bits *sch__free_nodes(struct sch_cycle *c, struct sch_queue *q,
				      const struct sch_minimum *least);
/* False if JOB, which the cycle is visiting, cannot start now on the available nodes of Q outside reservations. */
bool sch__may_fit_now(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job,
		      const struct sch_minimum *least, int64_t length_usec);
/* The same for the gaps of gap_fill.h. */
bool sch__may_fill_gap(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job,
		       const struct sch_minimum *least);
/* False if JOB, the head of Q, would find no nodes now even without the plans behind it. */
bool sch__may_have_free_nodes(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job);

void sch__free_nodes_done(struct sch_cycle *c);

#endif
