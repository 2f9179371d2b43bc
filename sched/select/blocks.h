/* sched/select/blocks.h: node selection under topology/block, with BlockSizes or --segment.
 *
 * The first of BlockSizes is the planning size of a base block. A later size that is K times as large stands for
 * the aligned groups of K consecutive base blocks.
 *
 * - Without a segment size, N nodes lie in one block of the smallest size that is at least N, if there is such a size.
 *   They lie in at most ceil(N / S) blocks of the largest size S below N. Nodes that are in no block are only
 *   combined with each other.
 * - With one, each segment lies in one block of the smallest size that holds it, or in one base block if there are
 *   no sizes. Segments may share a block or be anywhere. Spread segments each have such a block to themselves.
 *   Consolidated segments all lie in one block, of the smallest size that can hold them by these rules. */
#ifndef SCHED_SELECT_BLOCKS_H
#define SCHED_SELECT_BLOCKS_H

#include "sched/record/state.h"

struct sch_block_request {
	uint32_t min, want, max; /* nodes: as many as possible up to WANT; more only for TASKS and GPUS */
	uint32_t tasks, gpus;
	uint32_t segment;	  /* 0: none */
	bool spread, consolidate; /* of the segments */
	uint32_t fixed;		  /* so many of the first candidates must be chosen */
};

/* Chooses among the COUNT candidates in PICK, which are in order of preference, and moves the chosen ones to the front.
 * Returns their number; 0 if there is no placement. The search is exact if all candidates are alike. Adds its work
 * to *STEPS. */
uint32_t sch__blocks_choose(const struct sch_topology *t, const struct sch_block_request *request,
			    struct sch_pick *pick, uint32_t count, uint64_t *steps);

/* Without a maximum, a job has at most one node for each task, or for each GPU if that decides its tasks. */
uint32_t sch__most_nodes(uint32_t nodes_max, bool tasks_follow_nodes, uint32_t job_gpus, uint32_t ntasks);

/* Whether SEGMENT has no effect on a job of up to MOST_NODES nodes (salloc(1) of Slurm 26.05, --segment). A job of exactly
 * one segment still stays in one block, if a block is large enough. */
bool sch__segment_is_ignored(const struct sch_topology *t, uint32_t segment, uint32_t most_nodes);

/* 0, or the reason why SPEC's --segment can never be met with the nodes of WANT. */
int sch__segment_check(const struct sch_state *st, const Mu__JobSpec *spec, const struct sch_want *want,
		       struct mu_err *err);

#endif
