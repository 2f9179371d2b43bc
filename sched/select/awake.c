/* sched/select/awake.c: see awake.h. */
#include "sched/select/awake.h"

#include "sched/select/place.h"
#include "sched/needs/features.h"
#include "sched/state/power_index.h"
#include "sched/state/room.h"

/* Whether the picks all have the features of --prefer. */
static bool are_preferred(const struct sch_awake_search *s, uint32_t count)
{
	const struct sch_str *prefer = s->need->shape->prefer;

	for (uint32_t i = 0; prefer && i < count; i++)
		if (!sch__features_match(prefer->text, s->pick[i].node, SCH_ANY_CHOICE))
			return false;
	return true;
}

static bool any_is_off(const struct sch_awake_search *s, uint32_t count)
{
	for (uint32_t i = 0; i < count; i++)
		if (s->pick[i].node->row->flags & MU_NODE_OFF)
			return true;
	return false;
}

/* Chooses among the candidates that are up, and the first EXTRA of the others. */
static uint32_t choose_with(const struct sch_awake_search *s, uint32_t extra)
{
	const struct sch_state *st = s->overlay->st;
	MU_CLEANUP(mu_bits_free) struct mu_bits some = {0};

	mu_bits_copy(&some, s->candidates);
	mu_bits_andnot(&some, &st->off);
	for (int asleep = 0; asleep < 2; asleep++)
		for (uint32_t r = mu_bits_next(&st->off, 0); r != UINT32_MAX && extra;
		     r = mu_bits_next(&st->off, r + 1))
			if (mu_bits_test(s->candidates, r) && mu_bits_test(&st->asleep, r) == asleep) {
				mu_bits_set(&some, r);
				extra--;
			}
	*s->steps += st->node_count / SCH_PASSED_PER_STEP;
	return s->choose(s, &some);
}

/* Nodes that this cycle has given to other jobs are as good as powered. */
static bool within_limit(const struct sch_awake_search *s, uint32_t count)
{
	const struct sch_state *st = s->overlay->st;
	uint32_t headroom = sch__power_headroom(st), wanted = 0, taken = 0;

	if (headroom == UINT32_MAX)
		return true;
	for (uint32_t i = 0; i < count; i++)
		wanted += mu_bits_test(&st->asleep, s->pick[i].node->rank) &&
			  !s->see(s->overlay, s->pick[i].node)->jobs;
	for (uint32_t r = mu_bits_next(&st->asleep, 0); r != UINT32_MAX; r = mu_bits_next(&st->asleep, r + 1))
		taken += s->see(s->overlay, st->by_rank[r])->jobs > 0;
	*s->steps += st->node_count / SCH_PASSED_PER_STEP;
	return !wanted || wanted + taken <= headroom;
}

uint32_t sch__choose_awake(const struct sch_awake_search *s, uint32_t count)
{
	const struct sch_state *st = s->overlay->st;
	const struct sch_shape *shape = s->need->shape;
	MU_CLEANUP(mu_bits_free) struct mu_bits asleep = {0};

	if (!any_is_off(s, count))
		return count;
	mu_bits_copy(&asleep, &st->asleep);
	mu_bits_and(&asleep, s->candidates);
	if (mu_bits_count(&asleep) == mu_bits_count(s->candidates) && !st->config.max_powered_nodes)
		return count;
	bool preferred = are_preferred(s, count);
	uint32_t least = shape->nodes_max > shape->nodes_min && !st->config.max_powered_nodes ? count : 1;
	uint32_t low = 0, high = mu_bits_count(&st->off);

	while (low <
	       high) { /* HIGH nodes that are off suffice. Usually none is needed, so that is tried first. */
		uint32_t extra = low ? low + (high - low) / 2 : 0;

		count = choose_with(s, extra);
		if (count >= least && (!preferred || are_preferred(s, count)))
			high = extra;
		else
			low = extra + 1;
	}
	count = choose_with(s, high);
	return within_limit(s, count) ? count : 0;
}
