/* sched/state/gpu_drain.c: see gpu_drain.h. */
#include "sched/state/gpu_drain.h"

#include <stdlib.h>

#include "sched/gres/gpu_index.h"

/* Takes out of GPUS those that HOLD has whole, if its allocation is among the COUNT of A. */
static void drop_held(const struct sch_node *n, const struct sch_hold *hold, const struct sch_alloc *a,
		      uint32_t count, struct mu_bits *gpus)
{
	for (; count; count--, a++)
		for (uint32_t k = 0; a->node == n && a->attempt == hold->attempt && k < a->got_count; k++)
			if (n->gpu_entries >> a->got[k].entry & 1)
				mu_bits_andnot(gpus, &a->got[k].index);
}

/* Those that no job holds whole. */
static void find_idle(const struct sch_node *n, struct mu_bits *ret)
{
	sch__add_drained_gpus(n, ret);
	for (uint32_t i = 0; n->row->n_gpu_drain && i < n->hold_count; i++) {
		const struct sch_run *run = n->hold[i].job->run;

		drop_held(n, &n->hold[i], run->alloc, run->alloc_count, ret);
		drop_held(n, &n->hold[i], run->left, run->left_count, ret);
	}
}

uint64_t sch__held_units(const struct sch_node *n, uint32_t entry, struct mu_bits *ret_units)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits idle = {0};
	uint64_t count = n->room.gres[entry].count;

	if (ret_units)
		mu_bits_copy(ret_units, &n->room.gres[entry].used);
	find_idle(n, &idle);
	for (uint32_t gpu = mu_bits_next(&idle, 0); gpu != UINT32_MAX; gpu = mu_bits_next(&idle, gpu + 1)) {
		if (sch__gpu_entry(n, gpu) != entry)
			continue;
		count--;
		if (ret_units)
			mu_bits_clear(ret_units, gpu - n->row->gres[entry]->first_index);
	}
	return count;
}

void sch__show_drained_gpus(struct sch_node *n)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits idle = {0};

	sch__hide_drained_gpus(&n->room, n); /* The room may be new. */
	find_idle(n, &idle);
	sch__unhide_gpus(&n->room, n, &idle);
}

static Mu__GpuDrain **copy_list(Mu__GpuDrain *const *drain, size_t count)
{
	Mu__GpuDrain **list = count ? calloc(count, sizeof(void *)) : NULL;

	if (count && !list)
		abort();
	for (size_t i = 0; i < count; i++)
		list[i] = sch__copy_message(&drain[i]->base);
	return list;
}

static void free_list(Mu__GpuDrain **list, size_t count)
{
	for (size_t i = 0; i < count; i++)
		mu__gpu_drain__free_unpacked(list[i], NULL);
	free((void *)list);
}

void sch__gpu_drains_replace(struct sch_node *n, Mu__GpuDrain *const *drain, size_t count,
			     Mu__GpuDrain *const *absent, size_t absent_count)
{
	Mu__GpuDrain **list = copy_list(drain, count), **absent_list = copy_list(absent, absent_count);

	sch__show_drained_gpus(n);
	free_list(n->row->gpu_drain, n->row->n_gpu_drain);
	free_list(n->row->absent_gpu_drain, n->row->n_absent_gpu_drain);
	n->row->gpu_drain = list;
	n->row->n_gpu_drain = count;
	n->row->absent_gpu_drain = absent_list;
	n->row->n_absent_gpu_drain = absent_count;
}

void sch__gpu_drains_set(struct sch_node *n, Mu__GpuDrain *const *drain, size_t count)
{
	sch__gpu_drains_replace(n, drain, count, n->row->absent_gpu_drain, n->row->n_absent_gpu_drain);
}

bool sch__job_has_drained_gpu(const struct sch_job *job)
{
	for (uint32_t i = 0; job->run && i < job->run->alloc_count; i++) {
		MU_CLEANUP(mu_bits_free) struct mu_bits held = {0};
		const struct sch_alloc *a = &job->run->alloc[i];

		if (!a->node || !a->node->row->n_gpu_drain)
			continue;
		sch__add_gpus_of(a, &held);
		if (sch__any_gpu_drained(a->node, &held))
			return true;
	}
	return false;
}
