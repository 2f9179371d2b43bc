/* sched/select/weights.c: see weights.h. */
#include "sched/select/weights.h"

#include "proto/base/min_max.h"
#include "sched/select/place.h"

uint32_t sch__node_weight(const struct sch_node *n)
{
	return n->row->conf && n->row->conf->has_weight ? n->row->conf->weight : 1;
}

uint32_t sch__highest_weight(const struct sch_pick *pick, uint32_t count, const struct mu_bits *required)
{
	uint32_t highest = 0;

	for (uint32_t i = 0; i < count; i++)
		if (!mu_bits_test(required, pick[i].node->rank))
			highest = MU_MAX(highest, sch__node_weight(pick[i].node));
	return highest;
}

/* The first rank with at least that WEIGHT, or the number of nodes. */
static uint32_t first_rank_of(const struct sch_state *st, uint64_t weight)
{
	uint32_t low = 0, high = st->node_count;

	while (low < high) {
		uint32_t middle = low + (high - low) / 2;

		if (sch__node_weight(st->by_rank[middle]) < weight)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

/* Chooses among the candidates up to WEIGHT. Returns the count, or 0. */
static uint32_t choose_up_to(const struct sch_weight_search *s, uint32_t weight, uint32_t first_below)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits some = {0};
	uint32_t end = first_rank_of(s->st, (uint64_t)weight + 1);

	mu_bits_copy(&some, s->candidates);
	for (uint32_t i = end / 64; i < some.words; i++) {
		uint64_t kept = i < s->required->words ? s->required->word[i] : 0;

		if (i == end / 64)
			kept |= (UINT64_C(1) << end % 64) - 1;
		some.word[i] &= kept;
	}
	*s->steps += 1 + some.words / SCH_PASSED_PER_STEP;
	uint32_t count = s->choose(s->arg, &some, first_below);

	return count >= s->enough ? count : 0;
}

uint32_t sch__choose_lightest(const struct sch_weight_search *s, uint32_t count)
{
	const struct sch_state *st = s->st;
	uint32_t weight = sch__highest_weight(s->pick, count, s->required);
	uint32_t first = mu_bits_next(s->candidates, 0), low = first, high = first_rank_of(st, weight);

	if (high <= first)
		return count;
	/* The weight of rank HIGH suffices, and none below LOW does. Usually the lowest does, so it is tried first. */
	while (low < high) {
		uint32_t middle = low == first ? low : low + (high - low) / 2;
		uint32_t tried = sch__node_weight(st->by_rank[middle]);

		count = choose_up_to(s, tried, 0);
		if (count && middle == first)
			return count;
		if (count) {
			weight = tried;
			high = first_rank_of(st, tried);
		} else {
			low = first_rank_of(st, (uint64_t)tried + 1);
		}
	}
	count = choose_up_to(s, weight, high);
	if (!count)
		count = choose_up_to(s, weight, 0);
	if (!count) /* The ways of choosing are heuristics, and may need nodes in order to pass them over. */
		count = s->choose(s->arg, s->candidates, 0);
	return count;
}
