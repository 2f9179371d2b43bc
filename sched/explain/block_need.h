/* sched/explain/block_need.h: what topology/block asks of a pending job's nodes, and what each block has for it. */
#ifndef SCHED_EXPLAIN_BLOCK_NEED_H
#define SCHED_EXPLAIN_BLOCK_NEED_H

#include "sched/explain/candidates.h"

/* NULL unless blocks restrict which NODE_COUNT of the candidates C go together. Only UNRESERVED nodes count as free.
 * If that is NULL, all suitable nodes do, whatever their state. */
Mu__BlockNeed *sch__describe_blocks(const struct sch_state *st, const struct sch_candidates *c,
				    uint32_t node_count, const struct mu_bits *unreserved,
				    struct mu_arena *arena);

#endif
