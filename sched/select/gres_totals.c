/* sched/select/gres_totals.c: see gres_totals.h. */
#include "sched/select/gres_totals.h"

#include <stdlib.h>

#include "proto/base/fixed.h"
#include "proto/base/min_max.h"

/* The unit in which parts of a request are compared. */
#define WHOLE (UINT64_C(1) << 32)

/* SIZE times PART / ALL, rounded down, and at most SIZE. */
static uint64_t proportion(uint64_t size, uint64_t part, uint64_t all)
{
	return part >= all ? size : mu_fixed_muldiv(size, part, all);
}

uint32_t sch__totals_tasks(const struct sch_need *need, const struct sch_pick *offer)
{
	const struct sch_shape *shape = need->shape;
	uint64_t tasks = offer->tasks, all_tasks = MU_MAX(shape->ntasks, shape->nodes_min);

	for (uint32_t i = 0; i < shape->total_count; i++) {
		if (!offer->total[i])
			return 0;
		if (need->totals_follow_tasks && offer->total[i] < shape->total[i].count)
			tasks = MU_MIN(tasks, proportion(all_tasks, offer->total[i], shape->total[i].count));
	}
	return (uint32_t)tasks;
}

struct rated_pick {
	struct sch_pick pick;
	uint64_t of_totals, of_rest; /* the smallest part that it has of a total, and of the tasks and GPUs */
	uint64_t balance; /* the smaller of both, up to what each node would have in an even division */
};

static struct rated_pick rate(const struct sch_shape *shape, const struct sch_goal *goal,
			      const struct sch_pick *pick)
{
	struct rated_pick rated = {.pick = *pick, .of_totals = WHOLE};

	for (uint32_t i = 0; i < shape->total_count; i++)
		rated.of_totals =
		    MU_MIN(rated.of_totals, proportion(WHOLE, pick->total[i], shape->total[i].count));
	rated.of_rest =
	    MU_MIN(proportion(WHOLE, pick->tasks, goal->tasks), proportion(WHOLE, pick->gpus, goal->gpus));
	rated.balance = MU_MIN(MU_MIN(rated.of_totals, rated.of_rest), WHOLE / MU_MAX(goal->max, 1));
	return rated;
}

static int best_first(const void *a, const void *b)
{
	const struct rated_pick *x = a, *y = b;

	if (x->balance != y->balance)
		return x->balance > y->balance ? -1 : 1;
	if (x->of_totals != y->of_totals)
		return x->of_totals > y->of_totals ? -1 : 1;
	if (x->of_rest != y->of_rest)
		return x->of_rest > y->of_rest ? -1 : 1;
	return (x->pick.node->rank > y->pick.node->rank) - (x->pick.node->rank < y->pick.node->rank);
}

uint32_t sch__totals_choose(const struct sch_shape *shape, const struct sch_goal *goal, struct sch_pick *pick,
			    uint32_t fixed, uint32_t count)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct rated_pick *rated = mu_arena_alloc(&arena, (count + 1) * sizeof *rated);
	uint32_t needed = fixed;

	for (uint32_t node = fixed; node < count; node++)
		rated[node] = rate(shape, goal, &pick[node]);
	qsort(rated + fixed, count - fixed, sizeof *rated, best_first);
	for (uint32_t node = fixed; node < count; node++)
		pick[node] = rated[node].pick;
	for (uint32_t i = 0; i < shape->total_count; i++) {
		uint32_t node = 0;

		for (uint64_t sum = 0; node < count && sum < shape->total[i].count; node++)
			sum += pick[node].total[i];
		needed = MU_MAX(needed, node);
	}
	return needed;
}

/* As in Slurm, the first nodes give all that they have, but leave one unit for each later node. */
bool sch__totals_divide(const struct sch_shape *shape, struct sch_pick *pick, uint32_t count)
{
	for (uint32_t i = 0; i < shape->total_count; i++) {
		uint64_t left = shape->total[i].count;

		for (uint32_t node = 0; node < count; node++) {
			uint64_t for_later = MU_MIN(left, count - node - 1);

			pick[node].total[i] = MU_MIN(pick[node].total[i], left - for_later);
			left -= pick[node].total[i];
		}
		if (left)
			return false;
	}
	return true;
}
