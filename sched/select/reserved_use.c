/* sched/select/reserved_use.c: see reserved_use.h. */
#include "sched/select/reserved_use.h"

#include "sched/gres/gpu_index.h"
#include "sched/state/room.h"

struct sch_use sch__reserved_use(const struct sch_node *n, const struct sch_resv_units *units,
				 struct mu_arena *arena)
{
	uint32_t cpus = mu_bits_count(&units->cpu), gpu = mu_bits_next(&units->gpu, 0);
	struct sch_use use = {.cpus = cpus, .cores = (cpus + sch__tpc(n) - 1) / sch__tpc(n)};

	if (gpu >= n->gpus)
		return use;
	use.gres = mu_arena_alloc(arena, n->row->n_gres * sizeof(*use.gres));
	if (n->sharing)
		use.load = mu_arena_alloc(arena, n->sharing->gpu_count * sizeof(*use.load));
	for (; gpu < n->gpus && sch__gpu_entry(n, gpu) != UINT32_MAX;
	     gpu = mu_bits_next(&units->gpu, gpu + 1)) {
		use.gres[sch__gpu_entry(n, gpu)]++;
		if (use.load)
			use.load[gpu].whole++;
		sch__use_drop_drained(n, sch__gpu_entry(n, gpu), gpu, &use);
	}
	return use;
}

bool sch__take_held_units(const struct sch_resv *resv, const struct sch_job *job, const struct sch_node *n,
			  struct sch_resv_units *unused, struct sch_resv_units *held)
{
	if (!job || !sch__same(sch__text(sch__rare(job)->resv), resv->row->name))
		return false;
	const struct sch_alloc *a = sch__alloc_on((struct sch_job *)job, job->attempt, n);

	if (!a)
		return false;
	if (!a->parked && !a->share)
		mu_bits_copy(&held->cpu, &a->cpu);
	/* Where GPUs are shared, the timeline knows each one, and counts none twice. */
	if (!n->sharing)
		sch__add_gpus_of(a, &held->gpu);
	mu_bits_and(&held->cpu, &unused->cpu);
	mu_bits_and(&held->gpu, &unused->gpu);
	mu_bits_andnot(&unused->cpu, &held->cpu);
	mu_bits_andnot(&unused->gpu, &held->gpu);
	return true;
}
