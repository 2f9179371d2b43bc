/* exec/hardware/gpu_names.c: indices and UUIDs of allocated GPUs. */
#include "exec/hardware/gpu_names.h"

#include <string.h>

#include "proto/config/conf.h"
#include "proto/config/conf_gres.h"
#include "proto/layout/step_gres.h"

/* The GPUs that one process can open. */
struct view {
	bool confined;
	size_t own_count, other_count;
	uint32_t index[EXE_GRES_UNITS_MAX];
	const struct exe_unit *own[EXE_GRES_UNITS_MAX]; /* NULL: a GPU without a device file */
	const Mu__GpuCard *other[EXE_GPUS_MAX + EXE_GRES_UNITS_MAX];
	bool uncertain; /* one of the others may be skipped by the runtime, or hide the rest (MIG) */
};

static bool is_own(const struct view *v, const struct exe_unit *u)
{
	for (size_t i = 0; i < v->own_count; i++)
		if (v->own[i] == u)
			return true;
	return false;
}

static void find_own(struct view *v, const struct exe_inventory *inv, Mu__GresGot *const *got,
		     size_t got_count)
{
	v->own_count = mu_step_gres_gpu_indexes(got, got_count, v->index, EXE_GRES_UNITS_MAX);
	for (size_t i = 0; i < v->own_count; i++)
		for (size_t k = 0; inv && k < inv->unit_count; k++)
			if (inv->unit[k].index == v->index[i] && strcmp(inv->unit[k].name, "gpu") == 0)
				v->own[i] = &inv->unit[k];
}

static bool is_gres(const struct exe_inventory *inv, const Mu__GpuCard *c)
{
	for (size_t i = 0; i < inv->unit_count; i++) {
		const struct exe_unit *u = &inv->unit[i];
		if (u->card == c || (u->device_count && strcmp(u->file, c->file[0]) == 0))
			return true;
	}
	return false;
}

static void add_other(struct view *v, const Mu__GpuCard *c)
{
	v->other[v->other_count++] = c;
	v->uncertain = v->uncertain || c->mig || c->no_instances;
}

static void find_others(struct view *v, const struct exe_inventory *inv)
{
	for (size_t i = 0; inv->gpus && i < inv->gpus->n_card; i++)
		if (!is_gres(inv, inv->gpus->card[i]))
			add_other(v, inv->gpus->card[i]);
	for (size_t i = 0; !v->confined && i < inv->unit_count; i++) {
		const struct exe_unit *u = &inv->unit[i];
		if (strcmp(u->name, "gpu") != 0 || is_own(v, u))
			continue;
		if (u->card && !u->missing)
			add_other(v, u->card);
		v->uncertain = v->uncertain || !u->card || u->missing || (u->row && u->row->fault);
	}
}

static bool is_amd(const struct exe_unit *u)
{
	return u->card && u->card->has_kfd_id;
}

/* HIP applies the CUDA and OpenCL variables to what ROCR_VISIBLE_DEVICES has left, so they must not repeat it. */
static bool is_for(const struct exe_unit *u, uint32_t env)
{
	if (u && is_amd(u) && (u->env & MU_GPU_ENV_AMD) && (env & (MU_GPU_ENV_NVIDIA | MU_GPU_ENV_OPENCL)))
		return false;
	return !u || (u->env & env);
}

/* The index of own GPU AT in the variable ENV. Of a GPU that was not detected, only the configured order is
 * known. */
static uint32_t rank_of(const struct view *v, size_t at, uint32_t env)
{
	const Mu__GpuCard *c = v->own[at] ? v->own[at]->card : NULL;
	uint32_t rank = 0;
	if (!c && !v->confined)
		return v->index[at];
	for (size_t i = 0; i < v->own_count; i++) {
		const Mu__GpuCard *other = v->own[i] ? v->own[i]->card : NULL;
		if (is_for(v->own[i], env))
			rank += c && other && c->number != other->number ? other->number < c->number : i < at;
	}
	for (size_t i = 0; c && i < v->other_count; i++)
		rank += v->other[i]->number < c->number;
	return rank;
}

static const char *by_index(const struct view *v, uint32_t env, struct mu_arena *arena)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf list = {0};
	for (size_t i = 0; i < v->own_count; i++)
		if (is_for(v->own[i], env))
			mu_buf_printf(&list, "%s%u", list.len ? "," : "", rank_of(v, i, env));
	return list.len ? mu_arena_strdup(arena, (char *)list.data) : NULL;
}

/* NULL unless the runtime behind ENV knows each of the GPUs by its UUID. */
static const char *by_uuid(const struct view *v, uint32_t env, struct mu_arena *arena)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf list = {0};
	for (size_t i = 0; i < v->own_count; i++) {
		const Mu__GpuCard *c = v->own[i] ? v->own[i]->card : NULL;
		if (!is_for(v->own[i], env))
			continue;
		if (!c || !c->uuid || c->private_uuid || (env == MU_GPU_ENV_AMD) != (bool)c->has_kfd_id)
			return NULL;
		mu_buf_printf(&list, "%s%s", list.len ? "," : "", c->uuid);
	}
	return list.len ? mu_arena_strdup(arena, (char *)list.data) : NULL;
}

static bool needs_uuids(const struct view *v)
{
	for (size_t i = 0; i < v->own_count; i++) {
		const struct exe_unit *u = v->own[i];
		if (u && ((u->env & MU_GPU_ENV_UUID) || u->missing || (u->card && u->card->mig)))
			return true;
	}
	return v->uncertain;
}

struct exe_gpu_names exe_gpu_names(const struct exe_inventory *inv, Mu__GresGot *const *got, size_t got_count,
				   bool confined, struct mu_arena *arena)
{
	struct view v = {.confined = confined};
	struct exe_gpu_names names = {0};
	find_own(&v, inv, got, got_count);
	if (inv && v.own_count)
		find_others(&v, inv);
	/* A container's runtime reads this one outside the step's cgroup. */
	names.nvidia = by_uuid(&v, MU_GPU_ENV_NVIDIA, arena);
	if (needs_uuids(&v)) {
		names.cuda = names.nvidia;
		names.rocr = by_uuid(&v, MU_GPU_ENV_AMD, arena);
	}
	if (!names.cuda) {
		names.cuda = by_index(&v, MU_GPU_ENV_NVIDIA, arena);
		/* CUDA's default order puts the fastest GPU first and leaves the rest unspecified. */
		names.cuda_order = names.cuda && v.other_count ? "PCI_BUS_ID" : NULL;
	}
	names.nvidia = names.nvidia ? names.nvidia : names.cuda;
	names.rocr = names.rocr ? names.rocr : by_index(&v, MU_GPU_ENV_AMD, arena);
	names.ordinal = by_index(&v, MU_GPU_ENV_OPENCL, arena);
	names.ze = by_index(&v, MU_GPU_ENV_INTEL, arena);
	return names;
}
