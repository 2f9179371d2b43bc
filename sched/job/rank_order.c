/* sched/job/rank_order.c: see rank_order.h. */
#include "sched/job/rank_order.h"

#include <stdlib.h>

#include "proto/config/keys.h"

static int by_value(const void *a, const void *b)
{
	uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;

	if (x == y)
		return 0;
	return x < y ? -1 : 1;
}

/* FIRST_LEAF, unless it is 0, goes before the others. */
static uint32_t *order_from(const struct sch_topology *t, const struct sch_alloc *alloc, uint32_t count,
			    uint32_t first_leaf, struct mu_arena *arena)
{
	uint64_t *key = mu_arena_alloc(arena, count * sizeof(*key));
	uint32_t *order = mu_arena_alloc(arena, count * sizeof(*order));

	for (uint32_t i = 0; i < count; i++) {
		uint64_t leaf = t->leaf[alloc[i].node->rank];

		key[i] = (leaf == first_leaf ? 0 : leaf << 32) | i;
	}
	qsort(key, count, sizeof(*key), by_value);
	for (uint32_t i = 0; i < count; i++)
		order[i] = (uint32_t)key[i];
	return order;
}

uint32_t *sch__leaf_order(const struct sch_topology *t, const struct sch_alloc *alloc, uint32_t count,
			  struct mu_arena *arena)
{
	return order_from(t, alloc, count, 0, arena);
}

static bool orders_by(const struct sch_state *st, const struct sch_topology *t)
{
	const Mu__Config *config = sch__conf(st);

	if (!config->ranks_by_topology || !t->switch_count)
		return false;
	return t->blocks ? mu_conf_TopologyParam_BlockAsNodeRank(config)
			 : mu_conf_TopologyParam_SwitchAsNodeRank(config);
}

void sch__order_ranks(struct sch_ev *ev, const struct sch_job *j, const struct sch_topology *t,
		      struct sch_alloc *alloc, uint32_t count)
{
	if (count < 2 || j->shape->arbitrary || !orders_by(ev->st, t))
		return;
	/* The node that was chosen for --batch stays first. */
	uint32_t first_leaf = j->shape->batch ? t->leaf[alloc[0].node->rank] : 0;
	const uint32_t *order = order_from(t, alloc, count, first_leaf, ev->arena);
	const struct sch_alloc *before = mu_arena_dup(ev->arena, alloc, count * sizeof(*alloc));

	for (uint32_t i = 0; i < count; i++)
		alloc[i] = before[order[i]];
}
