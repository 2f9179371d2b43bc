/* proto/layout/step_gres.c: see step_gres.h. */
#include "proto/layout/step_gres.h"

#include <stdbool.h>
#include <string.h>

#include "proto/base/bits.h"
#include "proto/base/buf.h"
#include "proto/layout/gres_totals.h"
#include "proto/layout/request.h"

static bool matches(const Mu__GresAsk *ask, const Mu__GresGot *got)
{
	return ask->name && got->name && strcmp(ask->name, got->name) == 0 &&
	       (!ask->type || !*ask->type || (got->type && strcmp(ask->type, got->type) == 0));
}

static uint64_t held(const Mu__GresAsk *ask, Mu__GresGot *const *gres, size_t count)
{
	uint64_t sum = 0;

	for (size_t g = 0; g < count; g++)
		sum += matches(ask, gres[g]) ? gres[g]->count : 0;
	return sum;
}

uint64_t mu_step_gres_gpus(Mu__GresGot *const *gres, size_t count)
{
	return held(&(Mu__GresAsk){.name = (char *)"gpu"}, gres, count);
}

static uint32_t count_among(const Mu__GresGot *got, const uint32_t *index, size_t count)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits wanted = {0};
	uint32_t found = 0;

	for (size_t i = 0; i < count; i++)
		mu_bits_set(&wanted, index[i]);
	for (size_t i = 0; i < got->n_index; i++)
		found += mu_bits_test(&wanted, got->index[i]);
	return found;
}

/* Appends to GOT the GPUs of HAVE that its units are on. */
static void locate(const Mu__GresGot *have, struct mu_arena *arena, Mu__GresGot *got)
{
	for (size_t i = 0, first = 0; i < have->n_share && first + have->share[i]->count <= have->n_index;
	     first += have->share[i++]->count) {
		uint32_t count = count_among(got, have->index + first, have->share[i]->count);

		if (!count)
			continue;
		got->share[got->n_share] = mu_arena_dup(arena, have->share[i], sizeof *have->share[i]);
		got->share[got->n_share++]->count = count;
	}
}

void mu_step_gres_locate(const Mu__AllocNode *node, struct mu_arena *arena, Mu__StepPart *part)
{
	Mu__GresGot **list = mu_arena_alloc(arena, (part->n_gres + 1) * sizeof(void *));
	size_t most = 0;

	for (size_t g = 0; g < node->n_gres; g++)
		most += node->gres[g]->n_share;
	for (size_t k = 0; k < part->n_gres; k++) {
		Mu__GresGot *got = list[k] = mu_arena_dup(arena, part->gres[k], sizeof *got);

		got->share = mu_arena_alloc(arena, (most + 1) * sizeof(void *));
		got->n_share = 0;
		for (size_t g = 0; g < node->n_gres; g++)
			if (matches(&(Mu__GresAsk){.name = got->name}, node->gres[g]))
				locate(node->gres[g], arena, got);
	}
	part->gres = list;
}

uint32_t mu_step_gres_gpu_indexes(Mu__GresGot *const *gres, size_t count, uint32_t *ret, uint32_t max)
{
	uint32_t found = 0;

	for (size_t g = 0; g < count; g++) {
		bool whole = gres[g]->name && strcmp(gres[g]->name, "gpu") == 0;

		for (size_t i = 0; i < (whole ? gres[g]->n_index : gres[g]->n_share) && found < max; i++)
			ret[found++] = whole ? gres[g]->index[i] : gres[g]->share[i]->gpu;
	}
	return found;
}

uint32_t mu_step_gres_shares(Mu__GresGot *const *gres, size_t count, const char *name, uint32_t *ret_percent)
{
	uint32_t sum = 0;

	*ret_percent = 0;
	for (size_t g = 0; g < count; g++)
		for (size_t i = 0; i < gres[g]->n_share && gres[g]->name && strcmp(gres[g]->name, name) == 0;
		     i++) {
			const Mu__GpuShare *share = gres[g]->share[i];

			if (!sum && share->total)
				*ret_percent =
				    share->count * 100 < share->total ? 1 : share->count * 100 / share->total;
			sum += share->count;
		}
	return sum;
}

/* The job's --gpus, unless it has several types, or a count for each node or task says where they are. */
static const Mu__GresAsk *total_gpus(const Mu__JobSpec *spec)
{
	bool placed =
	    mu_gpu_count(spec->gres, spec->n_gres) || mu_gpu_count(spec->gres_task, spec->n_gres_task);

	return spec->n_gres_job == 1 && !placed ? spec->gres_job[0] : NULL;
}

uint64_t mu_step_gres_divide(uint64_t count, const uint32_t *most, size_t nodes, uint32_t *share)
{
	for (size_t i = 0; i < nodes; i++) {
		share[i] = share[i] < most[i] ? share[i] : most[i];
		share[i] = share[i] < count ? share[i] : (uint32_t)count;
		count -= share[i];
	}
	for (size_t i = 0; i < nodes; i++) {
		uint32_t more = most[i] - share[i] < count ? most[i] - share[i] : (uint32_t)count;

		share[i] += more;
		count -= more;
	}
	return count;
}

void mu_step_gres_divide_inherited(const Mu__AttemptOrder *job, const uint32_t *tasks, struct mu_arena *arena,
				   uint32_t *ret_share)
{
	const Mu__GresAsk *ask = total_gpus(job->spec);
	uint32_t *most = mu_arena_alloc(arena, (job->n_alloc + 1) * sizeof *most),
		 each = job->spec->ntasks_per_gpu;
	uint64_t all_tasks = 0;

	if (!ask)
		return;
	for (size_t i = 0; i < job->n_alloc; i++)
		all_tasks += tasks[i];
	for (size_t i = 0; i < job->n_alloc; i++) {
		uint64_t here = held(ask, job->alloc[i]->gres, job->alloc[i]->n_gres);

		most[i] = tasks[i] ? (uint32_t)here : 0;
		ret_share[i] =
		    each && all_tasks == ask->count * each && tasks[i] > each ? tasks[i] / each : 1;
	}
	mu_step_gres_divide(ask->count, most, job->n_alloc, ret_share);
}

/* Raises TAKEN, which has a count for each of the node's resources, by COUNT of those that ASK names. */
static void take(const Mu__AllocNode *node, const Mu__GresAsk *ask, uint64_t count, uint64_t *taken)
{
	for (size_t g = 0; g < node->n_gres; g++) {
		uint64_t left = matches(ask, node->gres[g]) ? node->gres[g]->count - taken[g] : 0;
		uint64_t more = left < count ? left : count;

		taken[g] += more;
		count -= more;
	}
}

static void take_requested(const Mu__AttemptOrder *job, uint32_t index, uint32_t share, uint64_t *taken)
{
	const Mu__JobSpec *spec = job->spec;
	const Mu__AllocNode *node = job->alloc[index];
	const Mu__GresAsk gpu = {.name = (char *)"gpu"};
	bool gpus_counted = false;

	for (size_t i = 0; i < spec->n_gres; i++) {
		bool is_gpu =
		    spec->gres[i]->count && matches(&gpu, &(Mu__GresGot){.name = spec->gres[i]->name});
		bool by_socket = is_gpu && spec->has_gpus_per_socket;

		take(node, spec->gres[i], by_socket ? UINT64_MAX : spec->gres[i]->count, taken);
		gpus_counted = gpus_counted || is_gpu;
	}
	for (size_t i = 0; i < spec->n_gres_task; i++) {
		bool is_gpu = matches(&gpu, &(Mu__GresGot){.name = spec->gres_task[i]->name});

		if (!is_gpu || !gpus_counted)
			take(node, spec->gres_task[i], spec->gres_task[i]->count * node->tasks, taken);
		gpus_counted = gpus_counted || is_gpu;
	}
	for (size_t i = 0; i < spec->n_gres_total; i++)
		if (mu_gres_total_is_open(spec, spec->gres_total[i]))
			take(node, spec->gres_total[i], spec->gres_total[i]->count, taken);
	for (size_t i = 0; spec->n_gres_job > 1 && !gpus_counted && i < spec->n_gres_job; i++)
		take(node, spec->gres_job[i], spec->gres_job[i]->count, taken);
	if (total_gpus(spec))
		take(node, spec->gres_job[0], share, taken);
	else if (!gpus_counted && !spec->n_gres_job && spec->ntasks_per_gpu)
		take(node, &gpu, (node->tasks + spec->ntasks_per_gpu - 1) / spec->ntasks_per_gpu, taken);
}

void mu_step_gres_inherit(const Mu__AttemptOrder *job, uint32_t node, uint32_t share, struct mu_arena *arena,
			  Mu__StepPart *part)
{
	const Mu__AllocNode *have = job->alloc[node];
	uint64_t *taken = mu_arena_alloc(arena, (have->n_gres + 1) * sizeof *taken);

	if (have->n_gres)
		take_requested(job, node, share, taken);
	part->gres = mu_arena_alloc(arena, (have->n_gres + 1) * sizeof *part->gres);
	part->n_gres = 0;
	for (size_t g = 0; g < have->n_gres; g++) {
		if (!taken[g])
			continue;
		Mu__GresGot *got = part->gres[part->n_gres++] =
		    mu_arena_dup(arena, have->gres[g], sizeof *got);

		got->count = taken[g];
		got->n_index = got->n_index < taken[g] ? got->n_index : taken[g];
	}
}
