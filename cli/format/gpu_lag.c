/* cli/format/gpu_lag.c: see gpu_lag.h. */
#include "cli/format/gpu_lag.h"

#include <stdlib.h>

#include "cli/format/gpu_usage.h"
#include "proto/value/gpu_usage.h"

enum { BUSY_PERCENT = 50 };

struct mean {
	const struct cli_gpu *gpu;
	uint32_t percent;
};

static int slowest_first(const void *left, const void *right)
{
	const struct mean *a = left, *b = right;

	if (a->percent != b->percent)
		return a->percent < b->percent ? -1 : 1;
	return a->gpu < b->gpu ? -1 : 1;
}

/* False if GPU was not measured in that time. */
static bool mean_between(const struct cli_gpu *gpu, uint64_t from_sec, uint64_t to_sec, struct mean *ret)
{
	const ProtobufCBinaryData *series = &gpu->usage->series;
	uint64_t sum = 0, points = 0;

	for (size_t i = 0; i < series->len; i++) {
		bool overlaps = (i + 1) * gpu->interval_sec > from_sec && i * gpu->interval_sec < to_sec;

		if (overlaps && series->data[i] != MU_GPU_NOT_MEASURED) {
			sum += series->data[i];
			points++;
		}
	}
	if (!points)
		return false;
	*ret = (struct mean){gpu, (uint32_t)(sum / points)};
	return true;
}

static const char *lag_between(const struct cli_gpu *gpu, size_t gpus, uint64_t from_sec, uint64_t to_sec,
			       struct mu_arena *arena)
{
	struct mean *mean = mu_arena_alloc(arena, gpus * sizeof *mean);
	size_t count = 0, lagging = 0;

	for (size_t i = 0; i < gpus; i++)
		if (mean_between(&gpu[i], from_sec, to_sec, &mean[count]))
			count++;
	if (count < 2)
		return NULL;
	qsort(mean, count, sizeof *mean, slowest_first);
	uint32_t median = mean[count / 2].percent;

	while (median >= BUSY_PERCENT && 3 * mean[lagging].percent <= 2 * median)
		lagging++;
	if (!lagging)
		return NULL;
	const char *more = lagging > 1 ? mu_arena_printf(arena, ", as did %zu more", lagging - 1) : "";

	return mu_arena_printf(arena, "GPU %u of node %s lagged at %u%% beside a median of %u%%%s",
			       mean->gpu->usage->index, mean->gpu->node, mean->percent, median, more);
}

const char *cli_gpu_lag(const Mu__JobRow *job, struct mu_arena *arena)
{
	struct cli_gpu *gpu = NULL;
	size_t gpus = job->n_gpu_usage ? cli_gpus_of(job, NULL, arena, &gpu) : 0;
	uint64_t end_sec = UINT64_MAX;

	for (size_t i = 0; i < gpus; i++) {
		uint64_t reported_sec = gpu[i].usage->series.len * gpu[i].interval_sec;

		if (reported_sec && reported_sec < end_sec)
			end_sec = reported_sec;
	}
	if (end_sec == UINT64_MAX)
		return NULL;
	const char *lately = lag_between(gpu, gpus, end_sec * 3 / 4, end_sec, arena);

	return lately ? lately : lag_between(gpu, gpus, 0, end_sec, arena);
}
