/* proto/value/why_blocks.c: see why_blocks.h. */
#include "proto/value/why_blocks.h"

static void print_place(const Mu__BlockNeed *need, struct mu_buf *out)
{
	if (need->base_blocks == 1)
		mu_buf_str(out, "in one block");
	else if (need->base_blocks)
		mu_buf_printf(
		    out,
		    "in one of the fixed groups of %u blocks, and there in as few blocks as can hold them",
		    need->base_blocks);
	else
		mu_buf_str(out, "in as few blocks as can hold them");
}

static void print_rule(const Mu__WaitRow *w, struct mu_buf *out)
{
	const Mu__BlockNeed *need = w->blocks;

	if (need->segment && need->segment < w->nodes)
		mu_buf_printf(out, "It needs %u segments of %u node%s, each ", w->nodes / need->segment,
			      need->segment, why_plural(need->segment));
	else
		mu_buf_printf(out, "It needs its %u nodes ", w->nodes);
	print_place(need, out);
	if (need->spread)
		mu_buf_str(out, " of its own (--spread-segments)");
	if (need->consolidate)
		mu_buf_str(
		    out,
		    ", and all in the smallest group of blocks that holds them (--consolidate-segments)");
	mu_buf_str(out, ".");
}

void mu_why_blocks(const Mu__WaitRow *w, struct mu_buf *out)
{
	const Mu__BlockNeed *need = w->blocks;

	print_rule(w, out);
	for (size_t i = 0; i < need->n_block; i++) {
		const Mu__BlockNodes *block = need->block[i];

		mu_buf_printf(out, "%s%s has %u of %u",
			      i ? ", " : " Nodes with room for it: ", block->name ? block->name : "?",
			      block->free, block->suitable);
		if (block->out_of_service)
			mu_buf_printf(out, " (%u out of service)", block->out_of_service);
	}
	if (need->n_block && need->block_count > need->n_block)
		mu_buf_printf(out, ", and the other %zu have no more", need->block_count - need->n_block);
	if (need->n_block)
		mu_buf_str(out, ".");
}
