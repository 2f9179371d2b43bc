/* proto/layout/gres_totals.c: see gres_totals.h. */
#include "proto/layout/gres_totals.h"

#include <string.h>

void mu_gres_totals_separate(Mu__JobSpec *spec, struct mu_arena *arena)
{
	size_t gpu_count = 0, other_count = 0;

	if (!spec->n_gres_job)
		return;
	Mu__GresAsk **gpus = mu_arena_alloc(arena, spec->n_gres_job * sizeof(void *));
	Mu__GresAsk **others = mu_arena_alloc(arena, spec->n_gres_job * sizeof(void *));

	for (size_t i = 0; i < spec->n_gres_job; i++) {
		Mu__GresAsk *gres = spec->gres_job[i];

		if (gres->name && strcmp(gres->name, "gpu") != 0)
			others[other_count++] = gres;
		else
			gpus[gpu_count++] = gres;
	}
	if (!other_count)
		return;
	spec->gres_job = gpus;
	spec->n_gres_job = gpu_count;
	spec->gres_total = others;
	spec->n_gres_total = other_count;
}

uint64_t mu_gres_like_total(const Mu__GresAsk *total, Mu__GresAsk *const *gres, size_t count)
{
	uint64_t sum = 0;

	for (size_t i = 0; total->name && i < count; i++)
		if (gres[i]->name && strcmp(gres[i]->name, total->name) == 0)
			sum += gres[i]->count;
	return sum;
}

bool mu_gres_total_is_open(const Mu__JobSpec *spec, const Mu__GresAsk *total)
{
	return total->count && !mu_gres_like_total(total, spec->gres, spec->n_gres) &&
	       !mu_gres_like_total(total, spec->gres_task, spec->n_gres_task);
}
