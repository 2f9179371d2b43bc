/* sched/apply/gpu_identity.c: see gpu_identity.h. */
#include "sched/apply/gpu_identity.h"

#include "proto/base/min_max.h"
#include "proto/value/gpu_drain.h"
#include "sched/node/transition.h"
#include "sched/state/gpu_drain.h"

enum { ABSENT_DRAINS_MAX = 64 };

enum match { NO_MATCH, BY_INDEX, BY_FILE, BY_UUID };

struct gpu {
	char *uuid, *file; /* NULL: not known */
	Mu__GpuDrain *drain;
};

struct drain {
	const Mu__GpuDrain *row;
	bool is_absent, is_found;
};

static char *known(char *text)
{
	return text && *text ? text : NULL;
}

static struct gpu gpu_at(const Mu__NodeRow *row, uint32_t index)
{
	const Mu__GresHave *have = mu_gpu_entry_of(row, index);
	struct gpu gpu = {0};

	if (have && have->n_unit == have->count)
		gpu.uuid = known(have->unit[index - have->first_index]->uuid);
	if (have && have->n_file == have->count)
		gpu.file = known(have->file[index - have->first_index]);
	return gpu;
}

static enum match match_of(const struct drain *drain, const struct gpu *gpu, uint32_t index)
{
	const Mu__GpuDrain *row = drain->row;

	if (row->uuid && (gpu->uuid || drain->is_absent))
		return sch__same(row->uuid, gpu->uuid) ? BY_UUID : NO_MATCH;
	if (row->file && (gpu->file || drain->is_absent))
		return sch__same(row->file, gpu->file) ? BY_FILE : NO_MATCH;
	return row->index == index ? BY_INDEX : NO_MATCH;
}

/* Gives DRAIN to the GPU that matches it in the way WANTED. Parts of one card can share a file, so its last index is
 * tried first. */
static void place(struct drain *drain, enum match wanted, struct gpu *gpus, uint32_t count,
		  struct mu_arena *arena)
{
	for (uint32_t step = 0; step < count && !drain->is_found; step++) {
		uint32_t index = (drain->row->index + step) % count;
		struct gpu *gpu = &gpus[index];

		if (match_of(drain, gpu, index) != wanted)
			continue;
		if (gpu->drain) { /* The card was drained twice, unless only the index is the same. */
			drain->is_found = wanted != BY_INDEX;
			continue;
		}
		drain->is_found = true;
		gpu->drain = mu_arena_dup(arena, drain->row, sizeof(*drain->row));
		SCH_SET(gpu->drain, index, index);
		if (gpu->uuid)
			gpu->drain->uuid = gpu->uuid;
		if (gpu->file)
			gpu->drain->file = gpu->file;
	}
}

static void follow(struct sch_node *n, struct mu_arena *arena)
{
	const Mu__NodeRow *row = n->row;
	size_t total = row->n_absent_gpu_drain + row->n_gpu_drain, present_count = 0, absent_count = 0;
	uint32_t count = MU_MIN(n->gpus, (uint32_t)SCH_SHARED_GPUS_MAX);
	struct gpu *gpus = mu_arena_alloc(arena, SCH_SHARED_GPUS_MAX * sizeof(*gpus));
	struct drain *drains = mu_arena_alloc(arena, total * sizeof(*drains));
	Mu__GpuDrain **present = mu_arena_alloc(arena, total * sizeof(void *));
	Mu__GpuDrain **absent = mu_arena_alloc(arena, total * sizeof(void *));

	for (uint32_t i = 0; i < count; i++)
		gpus[i] = gpu_at(row, i);
	for (size_t i = 0; i < row->n_absent_gpu_drain; i++)
		drains[i] = (struct drain){row->absent_gpu_drain[i], .is_absent = true};
	for (size_t i = 0; i < row->n_gpu_drain; i++)
		drains[row->n_absent_gpu_drain + i].row = row->gpu_drain[i];
	for (enum match wanted = BY_UUID; wanted > NO_MATCH; wanted--)
		for (size_t i = 0; i < total; i++)
			place(&drains[i], wanted, gpus, count, arena);
	for (const struct drain *drain = drains; drain < drains + total; drain++) {
		if (drain->is_found)
			continue;
		Mu__GpuDrain *copy = mu_arena_dup(arena, drain->row, sizeof(*copy));

		if (copy->uuid || copy->file)
			absent[absent_count++] = copy;
		else if (copy->index < SCH_SHARED_GPUS_MAX && !gpus[copy->index].drain)
			gpus[copy->index].drain = copy; /* It waits for any GPU with that index. */
	}
	for (uint32_t i = 0; i < SCH_SHARED_GPUS_MAX; i++)
		if (gpus[i].drain)
			present[present_count++] = gpus[i].drain;
	size_t forgotten = absent_count - MU_MIN(absent_count, (size_t)ABSENT_DRAINS_MAX);

	sch__gpu_drains_replace(n, present, present_count, absent + forgotten, absent_count - forgotten);
}

void sch__gpu_drains_follow(struct sch_ev *ev, struct sch_node *n)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	bool has_drains = n->row->n_gpu_drain || n->row->n_absent_gpu_drain;

	if (!has_drains || !sch__since(ev->st, SCH_LEVEL_DRAIN_BY_UUID))
		return;
	follow(n, &arena);
	sch__node_changed(ev->st, n);
}

void sch__gpu_drains_follow_all(struct sch_ev *ev)
{
	for (uint32_t i = 0; i < ev->st->node_count; i++)
		sch__gpu_drains_follow(ev, ev->st->node[i]);
}
