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

/* The place of LEAF in an order that begins with the leaf FIRST. A larger block is an aligned run of base blocks whose
 * length is a power of two, so an exclusive or keeps each of them together. */
static uint64_t place_of(const struct sch_topology *t, uint32_t leaf, uint32_t first)
{
	if (leaf == first)
		return 0;
	if (leaf > t->switch_count)
		return UINT32_MAX;
	if (t->blocks && first <= t->switch_count)
		return (leaf - 1) ^ (first - 1);
	return leaf;
}

uint32_t *sch__leaf_order(const struct sch_job *j, const struct sch_topology *t,
			  const struct sch_alloc *alloc, uint32_t count, struct mu_arena *arena)
{
	uint64_t *key = mu_arena_alloc(arena, count * sizeof(*key));
	uint32_t *order = mu_arena_alloc(arena, count * sizeof(*order));
	uint32_t first = j->shape->batch ? t->leaf[alloc[0].node->rank] : 1;

	for (uint32_t i = 0; i < count; i++)
		key[i] = place_of(t, t->leaf[alloc[i].node->rank], first) << 32 | i;
	qsort(key, count, sizeof(*key), by_value);
	for (uint32_t i = 0; i < count; i++)
		order[i] = (uint32_t)key[i];
	return order;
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
	const uint32_t *order = sch__leaf_order(j, t, alloc, count, ev->arena);
	const struct sch_alloc *before = mu_arena_dup(ev->arena, alloc, count * sizeof(*alloc));

	for (uint32_t i = 0; i < count; i++)
		alloc[i] = before[order[i]];
}
