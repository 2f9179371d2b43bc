/* sched/gres/gpu_index.c: see gpu_index.h. */
#include "sched/gres/gpu_index.h"

#include "proto/value/gpu_drain.h"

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

void sch__add_drained_gpus(const struct sch_node *n, struct mu_bits *gpus)
{
	for (size_t i = 0; i < n->row->n_gpu_drain; i++)
		if (n->row->gpu_drain[i]->index < n->gpus && n->gpus <= SCH_CPUS_PER_NODE)
			mu_bits_set(gpus, n->row->gpu_drain[i]->index);
}

bool sch__any_gpu_drained(const struct sch_node *n, const struct mu_bits *gpus)
{
	for (size_t i = 0; i < n->row->n_gpu_drain; i++)
		if (mu_bits_test(gpus, n->row->gpu_drain[i]->index))
			return true;
	return false;
}

uint32_t sch__drained_of_entry(const struct sch_node *n, size_t entry)
{
	uint32_t count = 0;

	for (size_t i = 0; i < n->row->n_gpu_drain; i++)
		count += sch__gpu_entry(n, n->row->gpu_drain[i]->index) == entry;
	return count;
}

void sch__hide_drained_gpus(struct sch_room *room, const struct sch_node *n)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits gpus = {0};

	sch__add_drained_gpus(n, &gpus);
	sch__hide_gpus(room, n, &gpus);
}

struct sch_room *sch__idle_room(const struct sch_node *n, struct mu_arena *arena)
{
	struct sch_room *room = mu_arena_alloc(arena, sizeof(*room));

	room->gres = mu_arena_alloc(arena, (n->row->n_gres + 1) * sizeof(*room->gres));
	room->load = n->sharing ? mu_arena_alloc(arena, n->sharing->gpu_count * sizeof(*room->load)) : NULL;
	for (size_t i = 0; i < n->row->n_gres; i++)
		room->gres[i].count = sch__drained_of_entry(n, i);
	for (uint32_t gpu = 0; room->load && gpu < n->sharing->gpu_count; gpu++)
		room->load[gpu].whole = mu_gpu_drain_of(n->row, gpu) != NULL;
	return room;
}

void sch__use_drop_drained(const struct sch_node *n, uint32_t entry, uint32_t index, struct sch_use *use)
{
	if (!mu_gpu_drain_of(n->row, index) || sch__gpu_entry(n, index) != entry)
		return;
	use->gres[entry]--;
	if (use->load)
		use->load[index].whole--;
}
