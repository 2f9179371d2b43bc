/* sched/state/power_index.h: what the state derives from the power state of nodes. */
#ifndef SCHED_STATE_POWER_INDEX_H
#define SCHED_STATE_POWER_INDEX_H

#include "proto/value/power.h"
#include "sched/record/state.h"

/* Whether idle nodes are powered down, and powered up for jobs. */
static inline bool sch__power_saves(const struct sch_state *st)
{
	return st->config.power_programs && sch__since(st, SCH_LEVEL_POWER);
}

/* Asks for a Tick that looks at the power state of all nodes (sched/node/power.h), at most once a second. */
static inline void sch__power_review_soon(struct sch_state *st)
{
	Mu__ClusterRow *c = st->cluster;
	int64_t earliest = c->power_review_usec + SCH_USEC;
	int64_t due = c->now_usec > earliest ? c->now_usec : earliest;

	if (!st->loading && (!c->power_due_usec || due < c->power_due_usec))
		SCH_SET(c, power_due_usec, due);
}

/* After a change of N. A node that is busy, and has nothing pending, needs no review. */
static inline void sch__power_index(struct sch_state *st, const struct sch_node *n)
{
	uint32_t flags = n->row->flags;
	bool asleep = (flags & NODE_FLAG_POWERED_DOWN && !(flags & NODE_FLAG_POWER_UP) && !n->hold_count) ||
		      (st->config.max_powered_nodes && n->row->base_state == NODE_FUTURE);

	if (asleep != mu_bits_test(&st->asleep, n->rank) && st->config.max_powered_nodes)
		sch__wake(st);
	(asleep ? mu_bits_set : mu_bits_clear)(&st->asleep, n->rank);
	(flags & MU_NODE_OFF ? mu_bits_set : mu_bits_clear)(&st->off, n->rank);
	if (flags & (MU_NODE_OFF | MU_NODE_POWER_REQUESTS) || n->row->power_marks ||
	    (sch__power_saves(st) && (!n->hold_count || n->row->base_state != NODE_IDLE)))
		sch__power_review_soon(st);
}

/* How many more nodes max_powered_nodes lets power up; UINT32_MAX without that limit. */
static inline uint32_t sch__power_headroom(const struct sch_state *st)
{
	uint32_t max = st->config.max_powered_nodes;

	if (!max || !sch__power_saves(st))
		return UINT32_MAX;
	uint32_t powered = st->node_count - mu_bits_count(&st->asleep);
	return max > powered ? max - powered : 0;
}

/* Whether the hold is that of a job that waits for its nodes to boot. No agent knows of such a job. */
static inline bool sch__hold_is_booting(const struct sch_hold *hold)
{
	return hold->attempt == hold->job->attempt && hold->job->errands & SCH_ERRAND(BOOT);
}

/* The first node that is in service and powered up, or NULL. */
static inline struct sch_node *sch__first_awake(const struct sch_state *st)
{
	uint32_t rank = mu_bits_next(&st->usable, 0);

	while (rank != UINT32_MAX && mu_bits_test(&st->off, rank))
		rank = mu_bits_next(&st->usable, mu_bits_next_clear(&st->off, rank));
	return rank == UINT32_MAX ? NULL : st->by_rank[rank];
}

#endif
