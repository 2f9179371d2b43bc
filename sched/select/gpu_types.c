/* sched/select/gpu_types.c: see gpu_types.h. */
#include "sched/select/gpu_types.h"

#include <assert.h>
#include <limits.h>

#include "proto/layout/request.h"

static_assert(MU_GPU_TYPES_MAX <= sizeof((struct sch_pick){0}.gpu_set), "a pick has a byte for each type");

static uint64_t smaller(uint64_t a, uint64_t b)
{
	return a < b ? a : b;
}

uint32_t sch__pick_type_gpus(const struct sch_pick *pick, uint32_t type)
{
	return pick->gpu_set >> type * CHAR_BIT & UINT8_MAX;
}

uint32_t sch__pick_set_type_gpus(struct sch_pick *pick, uint32_t type, uint64_t count)
{
	uint32_t kept = (uint32_t)smaller(count, UINT8_MAX), shift = type * CHAR_BIT;

	pick->gpu_set = (pick->gpu_set & ~((uint32_t)UINT8_MAX << shift)) | kept << shift;
	return kept;
}

bool sch__pick_fits(const struct sch_need *need, const struct sch_pick *pick, const struct sch_pick *fit)
{
	for (uint32_t i = 0; i < need->shape->total_count; i++)
		if (fit->total[i] < pick->total[i])
			return false;
	for (uint32_t type = 0; type < need->shape->gpu_type_count; type++)
		if (sch__pick_type_gpus(fit, type) < sch__pick_type_gpus(pick, type))
			return false;
	return fit->tasks >= pick->tasks && fit->gpus >= pick->gpus;
}

/* ---- which nodes ---- */

struct cover {
	uint32_t types;
	uint64_t missing[MU_GPU_TYPES_MAX]; /* beyond what the chosen nodes have */
	uint64_t spare[MU_GPU_TYPES_MAX];   /* not yet the one GPU that each chosen node must give */
	uint64_t missing_gpus, tasks;
};

/* How many of the missing GPUs PICK has. */
static uint64_t supply(const struct cover *c, const struct sch_pick *pick)
{
	uint64_t sum = 0;

	for (uint32_t type = 0; type < c->types; type++)
		sum += smaller(sch__pick_type_gpus(pick, type), c->missing[type]);
	return smaller(sum, pick->gpus);
}

/* The type of PICK that has most spare GPUs; c->types if none has any. */
static uint32_t spare_type(const struct cover *c, const struct sch_pick *pick)
{
	uint32_t best = c->types;

	for (uint32_t type = 0; type < c->types; type++) {
		bool has_spare = sch__pick_type_gpus(pick, type) && c->spare[type];

		if (has_spare && (best == c->types || c->spare[type] > c->spare[best]))
			best = type;
	}
	return best;
}

static void add_to_cover(struct cover *c, const struct sch_pick *pick)
{
	uint64_t left = pick->gpus;
	uint32_t own = spare_type(c, pick);

	if (own < c->types)
		c->spare[own]--;
	for (uint32_t type = 0; type < c->types; type++) {
		uint64_t given = smaller(smaller(sch__pick_type_gpus(pick, type), c->missing[type]), left);

		c->missing[type] -= given;
		c->missing_gpus -= given;
		left -= given;
	}
	c->tasks += pick->tasks;
}

static bool is_useful(const struct cover *c, const struct sch_pick *pick)
{
	return c->missing_gpus ? supply(c, pick) > 0 : spare_type(c, pick) < c->types;
}

/* The first useful pick from FROM on that has GPUS of the missing ones, and TASKS. COUNT if there is none. */
static uint32_t next_as_good(const struct cover *c, const struct sch_pick *pick, uint32_t from,
			     uint32_t count, uint64_t gpus, uint64_t tasks)
{
	while (from < count &&
	       !(is_useful(c, &pick[from]) && supply(c, &pick[from]) >= gpus && pick[from].tasks >= tasks))
		from++;
	return from;
}

/* Of the picks from FROM on, the first with most of the missing GPUs, and then with most tasks up to TASKS. COUNT if
 * none is of use. */
static uint32_t best_pick(const struct cover *c, const struct sch_pick *pick, uint32_t from, uint32_t count,
			  uint64_t tasks)
{
	uint32_t best = count;
	uint64_t most = 0;

	for (uint32_t i = from; i < count; i++) {
		uint64_t gpus = supply(c, &pick[i]);

		if (!is_useful(c, &pick[i]))
			continue;
		bool more_tasks = best < count && pick[best].tasks < smaller(pick[i].tasks, tasks);

		if (best == count || gpus > most || (gpus == most && more_tasks)) {
			best = i;
			most = gpus;
		}
	}
	return best;
}

/* A greedy cover. What a pick supplies never grows, so all picks are compared again only when none is left that is as
 * good as the last one: a few passes for each size of pick, however many nodes are chosen. */
uint32_t sch__gpu_types_choose(const struct sch_shape *shape, const struct sch_goal *goal,
			       struct sch_pick *pick, uint32_t fixed, uint32_t count, uint64_t *steps)
{
	struct cover c = {.types = shape->gpu_type_count, .missing_gpus = shape->job_gpus};
	uint32_t chosen = 0, resume = count;
	uint64_t last_gpus = 0, last_tasks = 0;

	for (uint32_t type = 0; type < c.types; type++)
		c.missing[type] = c.spare[type] = shape->gpu_type[type].count;
	for (; chosen < fixed; chosen++)
		add_to_cover(&c, &pick[chosen]);
	while (chosen < goal->max && (c.missing_gpus || c.tasks < goal->tasks || chosen < goal->want)) {
		uint64_t tasks = goal->tasks - smaller(c.tasks, goal->tasks), nodes = goal->max - chosen;
		uint64_t each = (tasks + nodes - 1) / nodes;
		uint32_t best = next_as_good(&c, pick, resume, count, last_gpus, smaller(each, last_tasks));
		bool compares_all = best == count;

		*steps += 1;
		if (compares_all) {
			best = best_pick(&c, pick, chosen, count, each);
			*steps += (count - chosen) / SCH_PASSED_PER_STEP;
		}
		if (best == count)
			break;
		struct sch_pick next = pick[best];

		last_gpus = supply(&c, &next);
		last_tasks = next.tasks;
		resume = best + 1;
		if (compares_all) /* This keeps the order of the nodes, but is too slow for every round. */
			memmove(pick + chosen + 1, pick + chosen, (best - chosen) * sizeof *pick);
		else
			pick[best] = pick[chosen];
		pick[chosen++] = next;
		add_to_cover(&c, &next);
	}
	return c.missing_gpus ? 0 : chosen;
}

/* ---- how many of each type on each node ---- */

/* A flow from types to nodes, which grows by one GPU at a time along augmenting paths. */
struct flow {
	uint32_t types, count;
	const struct sch_pick *offer;
	struct sch_pick *got;
	uint64_t left[MU_GPU_TYPES_MAX];
	uint32_t exhausted; /* a bit for each type of which no exchange can free one more */
};

static bool has_more(const struct flow *f, uint32_t node, uint32_t type)
{
	return sch__pick_type_gpus(&f->got[node], type) < sch__pick_type_gpus(&f->offer[node], type);
}

static void give(struct flow *f, uint32_t node, uint32_t type)
{
	sch__pick_set_type_gpus(&f->got[node], type, sch__pick_type_gpus(&f->got[node], type) + 1);
	f->got[node].gpus++;
	f->left[type]--;
}

static void take_back(struct flow *f, uint32_t node, uint32_t type)
{
	sch__pick_set_type_gpus(&f->got[node], type, sch__pick_type_gpus(&f->got[node], type) - 1);
	f->got[node].gpus--;
	f->left[type]++;
}

/* A node that gives TYPE and could give OTHER instead; f->count if there is none. */
static uint32_t node_to_exchange(const struct flow *f, uint32_t type, uint32_t other)
{
	uint32_t node = 0;

	while (node < f->count && !(sch__pick_type_gpus(&f->got[node], type) && has_more(f, node, other)))
		node++;
	return node;
}

/* Makes one GPU of WANTED free, by letting nodes give other types instead: a breadth-first search over the types. */
static bool free_one(struct flow *f, uint32_t wanted)
{
	uint32_t queue[MU_GPU_TYPES_MAX] = {wanted}, from[MU_GPU_TYPES_MAX] = {0},
		 via[MU_GPU_TYPES_MAX] = {0};
	uint32_t seen = f->exhausted | 1U << wanted, length = 1;

	if (f->exhausted >> wanted & 1)
		return false;
	for (uint32_t at = 0; at < length; at++) {
		uint32_t type = queue[at];

		if (f->left[type]) {
			for (; type != wanted; type = from[type]) {
				give(f, via[type], type);
				take_back(f, via[type], from[type]);
			}
			return true;
		}
		for (uint32_t other = 0; other < f->types; other++) {
			uint32_t node = seen >> other & 1 ? f->count : node_to_exchange(f, type, other);

			if (node == f->count)
				continue;
			seen |= 1U << other;
			from[other] = type;
			via[other] = node;
			queue[length++] = other;
		}
	}
	f->exhausted = seen;
	return false;
}

static bool give_any(struct flow *f, uint32_t node)
{
	if (f->got[node].gpus >= f->offer[node].gpus)
		return false;
	for (uint32_t type = 0; type < f->types; type++)
		if (has_more(f, node, type) && f->left[type]) {
			give(f, node, type);
			return true;
		}
	for (uint32_t type = 0; type < f->types; type++)
		if (has_more(f, node, type) && free_one(f, type)) {
			give(f, node, type);
			return true;
		}
	return false;
}

/* Slurm requires one GPU of each type on each node. Here that is only preferred. */
static void give_one_of_each(struct flow *f, uint32_t node)
{
	for (uint32_t type = 0; type < f->types && f->got[node].gpus < f->offer[node].gpus; type++)
		if (f->left[type] && has_more(f, node, type) && !sch__pick_type_gpus(&f->got[node], type))
			give(f, node, type);
}

bool sch__gpu_types_divide(const struct sch_shape *shape, struct sch_pick *pick, uint32_t count)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct flow f = {.types = shape->gpu_type_count, .count = count, .offer = pick};
	uint64_t given = 0;

	f.got = mu_arena_alloc(&arena, (count + 1) * sizeof *f.got);
	for (uint32_t type = 0; type < f.types; type++)
		f.left[type] = shape->gpu_type[type].count;
	for (uint32_t node = 0; node < count; node++)
		if (!give_any(&f, node))
			return false;
	for (uint32_t node = 0; node < count; node++)
		give_one_of_each(&f, node);
	for (uint32_t node = 0; node < count; node++) {
		while (give_any(&f, node))
			continue;
		given += f.got[node].gpus;
	}
	if (given < shape->job_gpus)
		return false;
	for (uint32_t node = 0; node < count; node++) {
		pick[node].gpus = f.got[node].gpus;
		pick[node].gpu_set = f.got[node].gpu_set;
	}
	return true;
}
