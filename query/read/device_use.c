/* query/read/device_use.c: see device_use.h. */
#include "query/read/device_use.h"

#include <stdlib.h>
#include <string.h>

#include "proto/base/compare.h"
#include "proto/value/states.h"
#include "proto/value/usage.h"

bool device_step_has_any(const Mu__StepRow *s)
{
	return s->n_gres > 0 && s->step != MU_STEP_EXTERN && s->step != MU_STEP_BATCH;
}

static bool among(uint32_t index, const uint32_t *v, size_t n)
{
	while (n && v[n - 1] != index)
		n--;
	return n > 0;
}

bool device_idle_in_step(const Mu__StepRow *s, const struct device *d)
{
	const Mu__UsageMeasure *busy = s->usage ? mu_usage_measure(s->usage, MU_MEASURE_GPU_UTIL) : NULL;
	const Mu__UsageMeasure *memory = s->usage ? mu_usage_measure(s->usage, MU_MEASURE_GPU_MEM) : NULL;

	return busy && !busy->max && !(memory && memory->max) && mu_same_text(d->kind->name, "gpu");
}

bool device_idle_in_script(const Mu__HistRow *row, const struct device *d)
{
	for (size_t i = 0; i < row->n_step; i++)
		if (row->step[i]->step == MU_STEP_BATCH)
			return mu_same_text(row->step[i]->node_list, d->node) &&
			       device_idle_in_step(row->step[i], d);
	return false;
}

bool device_held_by_step(const Mu__StepRow *s, const struct device *d)
{
	bool had = false;

	for (size_t g = 0; g < s->n_gres && device_step_has_any(s) && !had; g++) {
		const Mu__GresGot *got = s->gres[g];
		if (!mu_same_text(got->name, d->kind->name))
			continue;
		for (size_t i = 0; i < got->n_on && !had; i++)
			had = mu_same_text(got->on[i]->node, d->node) &&
			      among(d->index, got->on[i]->index, got->on[i]->n_index);
		if (!got->n_on)
			had = !got->n_index || s->node_count > 1 ||
			      (mu_same_text(s->node_list, d->node) &&
			       among(d->index, got->index, got->n_index));
	}
	return had;
}

int64_t device_gpu_count(const Mu__AllocNode *alloc)
{
	int64_t count = 0;

	for (size_t i = 0; i < alloc->n_gres; i++)
		if (alloc->gres[i]->name && strcmp(alloc->gres[i]->name, "gpu") == 0)
			count += (int64_t)alloc->gres[i]->count;
	return count;
}

static int by_start(const void *a, const void *b)
{
	const Mu__StepRow *x = *(Mu__StepRow *const *)a, *y = *(Mu__StepRow *const *)b;

	return (x->start_usec > y->start_usec) - (x->start_usec < y->start_usec);
}

void device_sort_steps(const Mu__HistRow *row)
{
	qsort((void *)row->step, row->n_step, sizeof(Mu__StepRow *), by_start);
}
