/* sched/select/gaps.h: finds the nodes that may have room for a job before some time, without a look at the others.
 *
 * For each size class, a node has a summary of when it has enough beside the running jobs and the plans ahead. A cycle goes down
 * the queue and only adds to those, so a summary stays an upper bound for all later jobs. The summaries form a tree, in which each
 * is a bound for those below it. A search therefore costs what the nodes cost that have come up since the last one. */
#ifndef SCHED_SELECT_GAPS_H
#define SCHED_SELECT_GAPS_H

#include "sched/select/availability.h"

struct sch_gap_tree;

/* NULL if summaries do not hold for VIEW. It is valid until the next call. */
struct sch_gap_tree *sch__gap_tree(struct sch_line *line, const struct sch_view *view, uint32_t size_class);
/* A node, or all nodes below one summary. */
struct sch_gap_part {
	int64_t from_usec; /* no job of the length can start there sooner */
	uint32_t rank;	   /* the first */
	uint32_t level;	   /* 0: a node */
};

enum { SCH_GAP_FAN_OUT = 8 };

struct sch_gap_part sch__all_gaps(const struct sch_gap_tree *tree);
/* Stores those parts of WHOLE, which is no node, on which a job may start within RANGE. Returns their number. */
uint32_t sch__divide_gaps(struct sch_gap_tree *tree, const struct sch_gap_part *whole,
			  const struct sch_start_range *range, struct sch_gap_part ret[SCH_GAP_FAN_OUT]);
/* The first of NODES from RANK on, on which a job may start within RANGE; UINT32_MAX if there is none. */
uint32_t sch__next_with_gap(const struct sch_gap_tree *tree, const struct mu_bits *nodes, uint32_t rank,
			    const struct sch_start_range *range);
/* Computes the summary of N again. Returns the time before which no job of that length can start there. */
int64_t sch__renew_gaps(struct sch_gap_tree *tree, const struct sch_node *n, int64_t length_usec);

#endif
