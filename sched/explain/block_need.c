/* sched/explain/block_need.c: see block_need.h. */
#include "sched/explain/block_need.h"

#include <stdlib.h>

#include "proto/base/min_max.h"
#include "sched/select/blocks.h"
#include "sched/select/company.h"

static void count_nodes(const struct sch_overlay *rooms, const struct sch_request *request,
			const struct mu_bits *block, const struct mu_bits *unreserved, Mu__BlockNodes *row)
{
	row->has_suitable = row->has_free = row->has_out_of_service = true;
	for (uint32_t r = mu_bits_next(block, 0); r != UINT32_MAX; r = mu_bits_next(block, r + 1)) {
		struct sch_node *n = rooms->st->by_rank[r];

		if (n->hold_count && n->row->base_state != NODE_DOWN)
			SCH_SET(row, in_use, row->in_use + 1);
		if (!mu_bits_test(&request->nodes, r))
			continue;
		row->suitable++;
		if (!unreserved)
			row->free++;
		else if (!n->usable)
			row->out_of_service++;
		else if (mu_bits_test(unreserved, r) && sch__fit_in(&request->need, rooms, n).tasks)
			row->free++;
	}
}

/* How many of FREE nodes, which lie where one segment may, make up segments of the job. */
static uint32_t nodes_in_segments(const Mu__BlockNeed *need, uint32_t free)
{
	uint32_t segments = free / need->segment;

	return (need->spread ? MU_MIN(segments, 1) : segments) * need->segment;
}

/* By the index of the block. */
static char **block_names(const struct sch_topology *topology, struct mu_arena *arena)
{
	char **names = mu_arena_alloc(arena, (topology->switch_count + 1) * sizeof(*names));
	const uint8_t *name = NULL;
	size_t len = 0;

	for (const struct sch_switch *block;
	     (block = mu_map_seek(&topology->by_name, name, len, name != NULL, &name, &len));)
		names[block - topology->switches] =
		    mu_arena_printf(arena, "%.*s", (int)len, (const char *)name);
	return names;
}

static int most_free_first(const void *a, const void *b)
{
	const Mu__BlockNodes *x = *(Mu__BlockNodes *const *)a, *y = *(Mu__BlockNodes *const *)b;

	if (x->free != y->free)
		return x->free > y->free ? -1 : 1;
	if (x->in_use != y->in_use)
		return x->in_use < y->in_use ? -1 : 1;
	return strcmp(x->name, y->name);
}

/* How many base blocks make up the smallest size that holds NODE_COUNT; 0 if none does. */
static uint32_t base_blocks_for(const struct sch_topology *topology, uint32_t node_count)
{
	for (uint32_t i = 0; i < topology->block_size_count; i++)
		if (topology->block_size[i] >= node_count)
			return topology->block_size[i] / MU_MAX(topology->block_size[0], 1);
	return topology->block_size_count ? 0 : 1;
}

Mu__BlockNeed *sch__describe_blocks(const struct sch_state *st, const struct sch_candidates *c,
				    uint32_t node_count, const struct mu_bits *unreserved,
				    struct mu_arena *arena)
{
	const struct sch_need *need = &c->request.need;
	const struct sch_topology *topology = need->topology;
	struct sch_overlay rooms;

	if (!(need->by_blocks && node_count > 1) && !(need->own_blocks && need->blocks_guarded))
		return NULL;
	Mu__BlockNeed *row = mu_arena_alloc(arena, sizeof(*row));

	mu__block_need__init(row);
	row->partition = sch__describe_text(need->part->row->conf->name, arena);
	SCH_SET(row, segment, need->segment);
	SCH_SET(row, spread, need->shape->spread_segments);
	SCH_SET(row, consolidate, need->shape->consolidate_segments);
	SCH_SET(row, base_blocks, base_blocks_for(topology, need->segment ? need->segment : node_count));
	SCH_SET(row, nodes, node_count);
	SCH_SET(row, exclusive, need->own_blocks);
	SCH_SET(row, exclusive_partition, need->own_blocks && !need->shape->own_blocks);
	if (row->consolidate && row->segment)
		SCH_SET(row, group_blocks,
			sch__consolidated_span(topology, row->segment, row->spread, node_count));
	uint32_t unit = MU_MAX(row->base_blocks, 1), step = MU_MAX(row->group_blocks, unit);

	row->block = mu_arena_alloc(arena, (topology->switch_count + 1) * sizeof(void *));
	char **names = block_names(topology, arena);

	sch__overlay_init(&rooms, st, arena);
	for (uint32_t first = 0; first < topology->switch_count; first += step) {
		uint32_t last = MU_MIN(first + step, topology->switch_count) - 1;
		Mu__BlockNodes nodes = MU__BLOCK_NODES__INIT;

		for (uint32_t from = first; from <= last; from += unit) {
			uint32_t free_before = nodes.free;

			for (uint32_t i = from; i < from + unit && i <= last; i++)
				count_nodes(&rooms, &c->request, &topology->switches[i].nodes, unreserved,
					    &nodes);
			if (row->consolidate && row->segment)
				nodes.free = free_before + nodes_in_segments(row, nodes.free - free_before);
		}
		if (!nodes.suitable || !names[first] || !names[last])
			continue;
		nodes.name = first == last ? names[first]
					   : mu_arena_printf(arena, "%s to %s", names[first], names[last]);
		row->block[row->n_block++] = mu_arena_dup(arena, &nodes, sizeof nodes);
	}
	sch__overlay_free(&rooms);
	qsort((void *)row->block, row->n_block, sizeof(void *), most_free_first);
	SCH_SET(row, block_count, (uint32_t)row->n_block);
	row->n_block = MU_MIN(row->n_block, SCH_DESCRIBE_NODES_MAX);
	return row;
}
