/* proto/value/demo_gpus.c: see demo_gpus.h. */
#include "proto/value/demo_gpus.h"

#include <string.h>

#include "proto/base/seed.h"
#include "proto/value/gpu_usage.h"

enum { FIRST_INTERVAL_SEC = 30, LOADING_SEC = 240, IDLE_MIB = 600, MIB_PER_PERCENT = 800 };

struct mu_demo_run mu_demo_run(uint32_t job, bool is_batch, int64_t start_usec, const Mu__AllocNode *alloc)
{
	struct mu_demo_run run = {.job = job, .is_batch = is_batch, .start_usec = start_usec};

	for (size_t i = 0; i < alloc->n_gres; i++) {
		const Mu__GresGot *gres = alloc->gres[i];

		if (!gres->name || strcmp(gres->name, "gpu") != 0)
			continue;
		for (size_t k = 0; k < gres->n_index && run.gpu_count < MU_DEMO_GPUS_MAX; k++)
			run.gpu[run.gpu_count++] = gres->index[k];
	}
	return run;
}

static uint32_t noise(uint32_t job, uint32_t key, uint32_t bound)
{
	struct mu_seed random;

	mu_seed_init(&random, (uint64_t)job << 32 | key);
	return mu_seed_below(&random, bound);
}

static uint32_t usual_percent(const struct mu_demo_run *run)
{
	return run->is_batch ? 60 + noise(run->job, 0, 39) : 0;
}

/* All GPUs of a job slow down together, while it loads its data or saves its state. */
static uint32_t percent_at(const struct mu_demo_run *run, uint32_t index, uint32_t sec)
{
	if (!run->is_batch)
		return 0;
	uint32_t percent = usual_percent(run) - noise(run->job, sec + index, 6);

	return sec < LOADING_SEC || noise(run->job, sec, 9) == 0 ? percent / 2 : percent;
}

static Mu__GpuUsage *gpu_usage(const struct mu_demo_run *run, uint32_t index, const Mu__NodeGpuUsage *node,
			       struct mu_arena *arena)
{
	Mu__GpuUsage gpu = MU__GPU_USAGE__INIT;

	gpu.has_index = gpu.has_percent = gpu.has_mem_mib = gpu.has_mem_peak_mib = true;
	gpu.has_measured_sec = gpu.has_idle_sec = gpu.has_percent_sec = gpu.has_series = true;
	gpu.index = index;
	gpu.mem_mib = gpu.mem_peak_mib = IDLE_MIB + usual_percent(run) * MIB_PER_PERCENT;
	gpu.measured_sec = node->elapsed_sec;
	gpu.idle_sec = run->is_batch ? 0 : node->elapsed_sec;
	gpu.series.data = mu_arena_alloc(arena, MU_GPU_POINTS_MAX);
	for (uint32_t sec = 0; sec < node->elapsed_sec; sec += node->interval_sec) {
		uint32_t span_sec = node->elapsed_sec - sec;

		if (span_sec > node->interval_sec)
			span_sec = node->interval_sec;
		gpu.percent = percent_at(run, index, sec);
		gpu.percent_sec += (uint64_t)gpu.percent * span_sec;
		gpu.series.data[gpu.series.len++] = (uint8_t)gpu.percent;
	}
	return mu_arena_dup(arena, &gpu, sizeof gpu);
}

Mu__NodeGpuUsage *mu_demo_gpu_usage(const struct mu_demo_run *run, int64_t now_usec, struct mu_arena *arena)
{
	Mu__NodeGpuUsage node = MU__NODE_GPU_USAGE__INIT;

	if (!run->gpu_count)
		return NULL;
	node.has_start_usec = node.has_elapsed_sec = node.has_interval_sec = true;
	node.start_usec = run->start_usec;
	node.elapsed_sec = 1;
	if (now_usec - run->start_usec > 1000000)
		node.elapsed_sec = (uint32_t)((now_usec - run->start_usec) / 1000000);
	node.interval_sec = FIRST_INTERVAL_SEC;
	while ((uint64_t)node.interval_sec * MU_GPU_POINTS_MAX < node.elapsed_sec)
		node.interval_sec *= 2;
	node.gpu = (Mu__GpuUsage **)mu_arena_alloc(arena, run->gpu_count * sizeof(void *));
	node.n_gpu = run->gpu_count;
	for (size_t i = 0; i < node.n_gpu; i++)
		node.gpu[i] = gpu_usage(run, run->gpu[i], &node, arena);
	return mu_arena_dup(arena, &node, sizeof node);
}
