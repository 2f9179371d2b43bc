/* proto/value/why_blocks.c: see why_blocks.h. */
#include "proto/value/why_blocks.h"

/* Appends where NODES nodes must lie, which are the job's or one segment's. */
static void print_place(const Mu__BlockNeed *need, uint32_t nodes, struct mu_buf *out)
{
	bool fills_group = need->n_block && need->block[0]->suitable <= nodes;

	if (!need->base_blocks) {
		mu_buf_str(out, "in as few blocks as can hold them");
	} else if (need->base_blocks == 1) {
		mu_buf_str(out, "in one block");
	} else {
		mu_buf_printf(out, "in one of the fixed groups of %u blocks", need->base_blocks);
		if (!fills_group && !need->segment)
			mu_buf_str(out, ", and there in as few blocks as can hold them");
	}
}

static void print_rule(const Mu__BlockNeed *need, struct mu_buf *out)
{
	if (need->has_component)
		mu_buf_printf(out, "Component %u needs ", need->component);
	else
		mu_buf_str(out, "It needs ");
	if (need->segment && need->segment < need->nodes) {
		mu_buf_printf(out, "%u segments of %u node%s, each ", need->nodes / need->segment,
			      need->segment, why_plural(need->segment));
		print_place(need, need->segment, out);
	} else {
		mu_buf_printf(out, "its %u nodes ", need->nodes);
		print_place(need, need->nodes, out);
	}
	if (need->spread)
		mu_buf_str(out, " of its own (--spread-segments)");
	if (need->group_blocks > 1)
		mu_buf_printf(out,
			      ", and all in one of the fixed groups of %u blocks (--consolidate-segments)",
			      need->group_blocks);
	else if (need->group_blocks)
		mu_buf_str(out, ", and all in the same block (--consolidate-segments)");
	mu_buf_str(out, ".");
}

static void print_exclusive(const Mu__BlockNeed *need, struct mu_buf *out)
{
	mu_buf_printf(out, "Because of %s, it can use only blocks in which no other job runs on any node.",
		      need->exclusive_partition ? "its partition's ExclusiveTopo" : "its --exclusive=topo");
}

static void print_block(const Mu__BlockNeed *need, const Mu__BlockNodes *block, struct mu_buf *out)
{
	mu_buf_printf(out, "%s has %u of %u", block->name ? block->name : "?", block->free, block->suitable);
	if (block->out_of_service)
		mu_buf_printf(out, " (%u out of service)", block->out_of_service);
	if (need->exclusive && block->in_use)
		mu_buf_printf(out, " (other jobs use %u node%s)", block->in_use, why_plural(block->in_use));
}

/* True if the job can never start because of where its nodes lie. */
static bool has_unsuitable_blocks(const Mu__WaitRow *w)
{
	for (size_t i = 0; i < w->n_obstacle && w->never; i++)
		if (w->obstacle[i]->arrangement)
			return true;
	return false;
}

void mu_why_blocks(const Mu__WaitRow *w, struct mu_buf *out)
{
	const Mu__BlockNeed *need = w->blocks;

	if (need->nodes > 1)
		print_rule(need, out);
	if (need->nodes > 1 && need->exclusive)
		mu_buf_str(out, " ");
	if (need->exclusive)
		print_exclusive(need, out);
	if (!need->n_block)
		return;
	if (has_unsuitable_blocks(w))
		mu_buf_str(out, " Suitable nodes: ");
	else if (need->has_component)
		mu_buf_str(out, " Nodes with room for it, before the other components get theirs: ");
	else if (need->group_blocks)
		mu_buf_str(out, " Nodes with room for whole segments: ");
	else
		mu_buf_str(out, " Nodes with room for it: ");
	for (size_t i = 0; i < need->n_block; i++) {
		if (i)
			mu_buf_str(out, ", ");
		if (has_unsuitable_blocks(w))
			mu_buf_printf(out, "%s has %u", need->block[i]->name ? need->block[i]->name : "?",
				      need->block[i]->suitable);
		else
			print_block(need, need->block[i], out);
	}
	if (need->block_count > need->n_block)
		mu_buf_printf(out, ", and the other %zu have no more", need->block_count - need->n_block);
	mu_buf_str(out, ".");
}
