/* sched/gres/gpu_index.c: see gpu_index.h. */
#include "sched/gres/gpu_index.h"

char *sch__index_list(const struct mu_bits *bits, struct mu_arena *arena)
{
	size_t len = mu_bits_print(bits, NULL, 0);
	char *text = mu_arena_alloc(arena, len + 1);

	mu_bits_print(bits, text, len + 1);
	return text;
}

uint32_t sch__gpu_entry(const struct sch_node *n, uint32_t index)
{
	for (uint64_t entries = n->gpu_entries; entries; entries &= entries - 1) {
		uint32_t entry = (uint32_t)__builtin_ctzll(entries);
		const Mu__GresHave *have = n->row->gres[entry];

		if (index >= have->first_index && index - have->first_index < have->count)
			return entry;
	}
	return UINT32_MAX;
}

void sch__add_gpus_of(const struct sch_alloc *a, struct mu_bits *gpus)
{
	for (uint32_t i = 0; i < a->got_count; i++) {
		const struct sch_got *got = &a->got[i];

		if (sch__same(sch__text(got->name), "gpu"))
			mu_bits_or(gpus, &got->index);
		for (uint32_t k = 0; k < got->share_count; k++)
			if (got->share[k].gpu < SCH_SHARED_GPUS_MAX)
				mu_bits_set(gpus, got->share[k].gpu);
	}
}

void sch__hide_gpus(struct sch_room *room, const struct sch_node *n, struct mu_bits *gpus)
{
	for (uint32_t gpu = mu_bits_next(gpus, 0); gpu != UINT32_MAX; gpu = mu_bits_next(gpus, gpu + 1)) {
		uint32_t entry = sch__gpu_entry(n, gpu);

		if (entry == UINT32_MAX ||
		    mu_bits_test(&room->gres[entry].used, gpu - n->row->gres[entry]->first_index)) {
			mu_bits_clear(gpus, gpu);
			continue;
		}
		mu_bits_set(&room->gres[entry].used, gpu - n->row->gres[entry]->first_index);
		room->gres[entry].count++;
		if (room->load)
			room->load[gpu].whole++;
	}
}

void sch__unhide_gpus(struct sch_room *room, const struct sch_node *n, const struct mu_bits *gpus)
{
	for (uint32_t gpu = mu_bits_next(gpus, 0); gpu != UINT32_MAX; gpu = mu_bits_next(gpus, gpu + 1)) {
		uint32_t entry = sch__gpu_entry(n, gpu);

		mu_bits_clear(&room->gres[entry].used, gpu - n->row->gres[entry]->first_index);
		room->gres[entry].count--;
		if (room->load)
			room->load[gpu].whole--;
	}
}
