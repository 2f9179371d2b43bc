/* sched/select/gaps.c: see gaps.h. */
#include "sched/select/gaps.h"

#include "proto/base/min_max.h"

enum { FAN_OUT_BITS = 3, FAN_OUT = SCH_GAP_FAN_OUT, LEVELS_MAX = 12 };
_Static_assert(FAN_OUT == 1 << FAN_OUT_BITS, "a group has all ranks with the same higher bits");

struct sch_gap_tree {
	struct sch_line *line;
	const struct sch_view *view;
	struct sch_minimum least;
	uint32_t epoch, levels;
	/* Level 0 goes by rank. Each is filled up to whole groups. Above it, a FIRST_USEC of 0 means out of date. */
	struct sch_gaps *level[LEVELS_MAX];
};

struct sch_gap_trees {
	struct sch_gap_tree by_class[SCH_SIZE_CLASSES];
	struct sch_view view; /* has the last rank that asked for summaries */
	uint32_t view_epoch;
};

static const struct sch_gaps no_gaps = {.first_usec = INT64_MAX, .last_usec = INT64_MAX};

static int64_t first_gap(const struct sch_gaps *gaps, int64_t length_usec)
{
	return length_usec <= gaps->longest_usec ? gaps->first_usec : gaps->last_usec;
}

static uint32_t groups_of(uint32_t count)
{
	return MU_MAX((count + FAN_OUT - 1) / FAN_OUT, 1U);
}

/* The first summaries know only when the running jobs leave enough GPUs. A search renews those that it comes across. */
static void begin_summaries(struct sch_gap_tree *tree, uint32_t size_class)
{
	const struct sch_line *line = tree->line;
	uint32_t count = line->st->node_count;
	struct sch_gaps *gaps = tree->level[0];

	for (uint32_t r = 0; r < count; r++) {
		int64_t at_usec = line->now_usec;

		if (size_class < SCH_GPU_CLASSES && line->ends[r] == line->cache->first[r])
			at_usec = MU_MAX(line->cache->gpus_usec[size_class][r], at_usec);
		gaps[r] = (struct sch_gaps){.first_usec = at_usec, .last_usec = at_usec};
	}
	for (uint32_t level = 0; level < tree->levels; level++, count = groups_of(count)) {
		if (level)
			memset(tree->level[level], 0, count * sizeof(*gaps));
		for (uint32_t i = count; i < groups_of(count) * FAN_OUT; i++)
			tree->level[level][i] = no_gaps;
	}
	tree->epoch = line->epoch;
}

static void open_tree(struct sch_line *line, uint32_t size_class, struct sch_gap_tree *ret)
{
	uint32_t count = line->st->node_count;

	*ret = (struct sch_gap_tree){line, &line->gaps->view, .least = sch__class_minimum(size_class)};
	do {
		count = groups_of(count);
		ret->level[ret->levels++] =
		    mu_arena_reserve(line->arena, (size_t)count * FAN_OUT * sizeof(struct sch_gaps));
	} while (count > 1);
	begin_summaries(ret, size_class);
}

struct sch_gap_tree *sch__gap_tree(struct sch_line *line, const struct sch_view *view, uint32_t size_class)
{
	const struct sch_plan *own = sch__line_plans(line, view->group);

	if (!sch__takes_shortcuts(line->st))
		return NULL;
	if (view->resv || view->plans == SCH_SEE_CLAIMS || view->plans == SCH_SEE_NOTHING)
		return NULL;
	if (own && sch__is_ahead(&own->rank, &view->rank))
		return NULL; /* It is planned in another partition, and does not respect that plan. */
	if (!line->gaps)
		line->gaps = mu_arena_alloc(line->arena, sizeof(*line->gaps));
	else if (line->gaps->view_epoch == line->epoch && sch__is_ahead(&view->rank, &line->gaps->view.rank))
		return NULL;
	struct sch_gap_tree *tree = &line->gaps->by_class[size_class];

	line->gaps->view_epoch = line->epoch;
	line->gaps->view = (struct sch_view){.rank = view->rank, .plans = SCH_SEE_ONLY_AHEAD};
	if (!tree->levels)
		open_tree(line, size_class, tree);
	else if (tree->epoch != line->epoch)
		begin_summaries(tree, size_class);
	return tree;
}

/* The summary at INDEX of LEVEL, which is above 0. The depth of the recursion is that of the tree. */
/* NOLINTNEXTLINE(misc-no-recursion) */
static void bring_up_to_date(struct sch_gap_tree *tree, uint32_t level, uint32_t index)
{
	struct sch_gaps *below = tree->level[level - 1] + (size_t)index * FAN_OUT, merged = no_gaps;

	for (uint32_t i = 0; i < FAN_OUT; i++) {
		if (!below[i].first_usec)
			bring_up_to_date(tree, level - 1, index * FAN_OUT + i);
		merged.first_usec = MU_MIN(merged.first_usec, below[i].first_usec);
		merged.longest_usec = MU_MAX(merged.longest_usec, below[i].longest_usec);
		merged.last_usec = MU_MIN(merged.last_usec, below[i].last_usec);
	}
	tree->level[level][index] = merged;
}

struct sch_gap_part sch__all_gaps(const struct sch_gap_tree *tree)
{
	return (struct sch_gap_part){.level = tree->levels};
}

uint32_t sch__divide_gaps(struct sch_gap_tree *tree, const struct sch_gap_part *whole,
			  const struct sch_start_range *range, struct sch_gap_part ret[SCH_GAP_FAN_OUT])
{
	uint32_t level = whole->level - 1, shift = level * FAN_OUT_BITS, first = whole->rank >> shift,
		 count = 0;
	const struct sch_gaps *gaps = tree->level[level];

	for (uint32_t i = first; i < first + FAN_OUT; i++) {
		if (!gaps[i].first_usec)
			bring_up_to_date(tree, level, i);
		int64_t at_usec = first_gap(&gaps[i], range->length_usec);

		if (at_usec < range->before_usec)
			ret[count++] = (struct sch_gap_part){at_usec, i << shift, level};
	}
	return count;
}

uint32_t sch__next_with_gap(const struct sch_gap_tree *tree, const struct mu_bits *nodes, uint32_t rank,
			    const struct sch_start_range *range)
{
	const struct sch_gaps *gaps = tree->level[0];
	uint64_t from_rank = UINT64_MAX << rank % 64;

	for (uint32_t i = rank / 64; i < nodes->words; i++, from_rank = UINT64_MAX)
		for (uint64_t rest = nodes->word[i] & from_rank; rest; rest &= rest - 1) {
			uint32_t r = i * 64 + (uint32_t)__builtin_ctzll(rest);

			if (first_gap(&gaps[r], range->length_usec) < range->before_usec)
				return r;
		}
	return UINT32_MAX;
}

int64_t sch__renew_gaps(struct sch_gap_tree *tree, const struct sch_node *n, int64_t length_usec)
{
	struct sch_gaps *gaps = &tree->level[0][n->rank];

	/* Without plans or reservations, nothing is taken later, so the summary is as good as it gets. */
	if (!tree->line->spans[n->rank] && gaps->first_usec > tree->line->now_usec)
		return first_gap(gaps, length_usec);
	*gaps = sch__node_gaps(tree->line, tree->view, &tree->least, n);
	for (uint32_t level = 1; level < tree->levels; level++)
		tree->level[level][n->rank >> (level * FAN_OUT_BITS)].first_usec = 0;
	return first_gap(gaps, length_usec);
}
