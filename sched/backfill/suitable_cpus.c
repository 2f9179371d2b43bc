/* sched/backfill/suitable_cpus.c: see suitable_cpus.h. */
#include "sched/backfill/suitable_cpus.h"

#include "sched/select/company.h"
#include "sched/select/gpu_types.h"
#include "sched/state/resv.h"

enum { SEARCHES_MAX = 8 };

bool sch__needs_particular_cpus(const struct sch_state *st, const struct sch_need *need)
{
	return need->near || (need->by_socket && sch__resv_parts(st));
}

/* Takes from NODES those of the first COUNT of c->pick that lack the CPUs for their share. False if none does. */
static bool drop_unsuitable_picks(struct sch_cycle *c, const struct sch_need *need, uint32_t count,
				  struct mu_bits *nodes)
{
	bool has_dropped = false;

	for (const struct sch_pick *pick = c->pick; pick < c->pick + count; pick++, c->steps++) {
		/* The timeline has judged who else is on the node. Only it knows that the users of victims leave. */
		struct sch_pick fit =
		    need->socket_cap == UINT32_MAX
			? sch__fit(need, pick->node, sch__overlay_see(&c->overlay, pick->node))
			: sch__fit_in(need, &c->overlay, pick->node);

		if (sch__pick_fits(need, pick, &fit))
			continue;
		mu_bits_clear(nodes, pick->node->rank);
		has_dropped = true;
	}
	return has_dropped;
}

static void drop_nodes_without_room(struct sch_cycle *c, const struct sch_need *need, struct mu_bits *nodes)
{
	for (uint32_t r = 0; (r = mu_bits_next(nodes, r)) != UINT32_MAX; r++, c->steps++) {
		struct sch_node *n = c->st->by_rank[r];

		if (!sch__fit(need, n, sch__overlay_see(&c->overlay, n)).tasks)
			mu_bits_clear(nodes, r);
	}
}

uint32_t sch__choose_on_suitable_cpus(struct sch_cycle *c, const struct sch_need *need,
				      const struct mu_bits *nodes,
				      uint32_t (*choose)(void *arg, const struct mu_bits *nodes), void *arg)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits left = {0};

	if (!sch__needs_particular_cpus(c->st, need))
		return choose(arg, nodes);
	mu_bits_copy(&left, nodes);
	for (int searches = 0; searches < SEARCHES_MAX; searches++) {
		uint32_t count = choose(arg, &left);

		if (!drop_unsuitable_picks(c, need, count, &left))
			return count;
		if (!searches)
			drop_nodes_without_room(c, need, &left);
	}
	return 0;
}
