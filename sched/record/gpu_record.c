/* sched/record/gpu_record.c: see gpu_record.h. */
#include "sched/record/gpu_record.h"

#include <string.h>

#include "proto/value/gpu_usage.h"

#define SLOT_BYTES sizeof(Mu__NodeGpuUsage *)

const Mu__NodeGpuUsage *sch__gpu_record(const struct sch_run *run, const char *node)
{
	size_t at;

	return mu_gpu_usage_find(run->gpu_usage, run->gpu_usage_count, node, &at) ? run->gpu_usage[at] : NULL;
}

void sch__gpu_record_put(struct sch_state *st, struct sch_run *run, const Mu__NodeGpuUsage *usage)
{
	size_t at, count = run->gpu_usage_count;

	if (!usage->node)
		return;
	if (mu_gpu_usage_find(run->gpu_usage, count, usage->node, &at)) {
		mu__node_gpu_usage__free_unpacked(run->gpu_usage[at], NULL);
	} else {
		run->gpu_usage = (Mu__NodeGpuUsage **)sch__grow(st, (void *)run->gpu_usage,
								count * SLOT_BYTES, (count + 1) * SLOT_BYTES);
		for (size_t i = run->gpu_usage_count++; i > at; i--)
			run->gpu_usage[i] = run->gpu_usage[i - 1];
	}
	run->gpu_usage[at] = sch__copy_message(&usage->base);
}

void sch__gpu_records_free(struct sch_state *st, struct sch_run *run)
{
	for (uint32_t i = 0; i < run->gpu_usage_count; i++)
		mu__node_gpu_usage__free_unpacked(run->gpu_usage[i], NULL);
	sch__free(st, (void *)run->gpu_usage, run->gpu_usage_count * SLOT_BYTES);
	run->gpu_usage = NULL;
	run->gpu_usage_count = 0;
}

bool sch__alloc_has_gpus(const struct sch_alloc *a)
{
	for (uint32_t i = 0; i < a->got_count; i++)
		if (sch__same(sch__text(a->got[i].name), "gpu"))
			return true;
	return false;
}
