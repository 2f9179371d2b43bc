/* proto/value/gpu_usage.c: see gpu_usage.h. */
#include "proto/value/gpu_usage.h"

#include <string.h>

#include "proto/value/states.h"

enum { USEC = 1000000 };

bool mu_gpu_usage_find(Mu__NodeGpuUsage *const *list, size_t count, const char *node, size_t *ret_at)
{
	size_t low = 0, high = count;

	while (low < high) {
		size_t middle = low + (high - low) / 2;
		int order = strcmp(list[middle]->node ? list[middle]->node : "", node);

		if (order == 0) {
			*ret_at = middle;
			return true;
		}
		if (order < 0)
			low = middle + 1;
		else
			high = middle;
	}
	*ret_at = low;
	return false;
}

struct split {
	uint64_t zero_sec, other_sec;
};

static struct split split_until(const Mu__NodeGpuUsage *node, const Mu__GpuUsage *gpu, int64_t sec)
{
	struct split sum = {0};

	for (size_t i = 0; i < gpu->series.len && sec > 0; i++) {
		int64_t length =
		    i + 1 == gpu->series.len || sec < node->interval_sec ? sec : node->interval_sec;

		if (gpu->series.data[i] == 0)
			sum.zero_sec += (uint64_t)length;
		else if (gpu->series.data[i] != MU_GPU_NOT_MEASURED)
			sum.other_sec += (uint64_t)length;
		sec -= length;
	}
	return sum;
}

int64_t mu_gpu_idle_until(const Mu__NodeGpuUsage *node, const Mu__GpuUsage *gpu, int64_t sec)
{
	struct split all = split_until(node, gpu, node->elapsed_sec), part = split_until(node, gpu, sec);
	uint64_t rest = gpu->idle_sec > all.zero_sec ? gpu->idle_sec - all.zero_sec : 0;

	if (rest > all.other_sec)
		rest = all.other_sec;
	return (int64_t)(part.zero_sec + (rest ? part.other_sec * rest / all.other_sec : 0));
}

int64_t mu_gpu_idle_between(const Mu__JobRow *job, const char *name, uint32_t index, int64_t from, int64_t to)
{
	size_t at;

	if (!name || !mu_gpu_usage_find(job->gpu_usage, job->n_gpu_usage, name, &at))
		return -1;
	const Mu__NodeGpuUsage *node = job->gpu_usage[at];
	/* The record of a resized job starts later than its series. */
	int64_t origin = (job->resize_usec ? node->start_usec : job->start_usec) / USEC;

	if (from < job->start_usec / USEC)
		from = job->start_usec / USEC;
	if (job->end_usec && to > job->end_usec / USEC)
		to = job->end_usec / USEC;
	for (size_t i = 0; i < node->n_gpu; i++) {
		const Mu__GpuUsage *gpu = node->gpu[i];

		if (gpu->index == index && gpu->measured_sec)
			return mu_gpu_idle_until(node, gpu, to - origin) -
			       mu_gpu_idle_until(node, gpu, from - origin);
	}
	return -1;
}

uint64_t mu_node_joules(const Mu__NodeGpuUsage *node)
{
	uint64_t millijoules = 0;

	for (size_t i = 0; i < node->n_gpu; i++)
		millijoules += node->gpu[i]->energy_mj;
	return mu_joules(millijoules);
}

/* A requeued job keeps the figures of its last run while it waits. */
static bool owns_energy(const Mu__JobRow *job)
{
	return job->start_usec && job->state != JOB_RESIZING;
}

static const Mu__NodeGpuUsage *energy_record(const Mu__JobRow *job, const char *name)
{
	size_t at;

	if (!owns_energy(job) || !name || !mu_gpu_usage_find(job->gpu_usage, job->n_gpu_usage, name, &at))
		return NULL;
	return job->gpu_usage[at];
}

uint64_t mu_job_joules_on(const Mu__JobRow *job, const char *name)
{
	const Mu__NodeGpuUsage *node = energy_record(job, name);

	return node ? mu_node_joules(node) : 0;
}

uint64_t mu_job_joules(const Mu__JobRow *job)
{
	uint64_t joules = 0;

	for (size_t i = 0; owns_energy(job) && i < job->n_gpu_usage; i++)
		joules += mu_node_joules(job->gpu_usage[i]);
	return joules;
}

/* The part of JOULES in the first SEC of SPAN_SEC. All of an empty span lies in its first second. */
static int64_t joules_until(uint64_t joules, int64_t span_sec, int64_t sec)
{
	if (sec <= 0)
		return 0;
	if (sec >= span_sec)
		return (int64_t)joules;
	return (int64_t)((__int128)joules * sec / span_sec);
}

int64_t mu_job_joules_between(const Mu__JobRow *job, const char *name, int64_t from, int64_t to)
{
	const Mu__NodeGpuUsage *node = energy_record(job, name);

	if (!node || to <= from)
		return 0;
	uint64_t joules = mu_node_joules(node);
	int64_t start = job->start_usec / USEC;
	int64_t end = job->end_usec ? job->end_usec / USEC : node->start_usec / USEC + node->elapsed_sec;

	return joules_until(joules, end - start, to - start) -
	       joules_until(joules, end - start, from - start);
}
